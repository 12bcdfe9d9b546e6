// Package latest keeps a value that several nodes change in a journal. The value is the payload of the
// last event of a persistence id. Each change appends an event and deletes the earlier ones, so the value
// takes no more space as it ages, and the journal's sequence numbers detect concurrent changes.
package latest
