// Package purge removes the rows of large deletions in small steps.
//
// A store deletes events by raising DeletedTo in their head, which is atomic. If they are few, the same
// transaction removes their rows. Otherwise a [Purger] removes them afterwards, oldest first. So a deletion is
// unfinished exactly as long as the row of the event DeletedTo exists, and no other record is needed.
//
// # Guarantees
//
// An unfinished deletion is finished in the background: after a failed step, when the store reports it with
// [Purger.Resume], and when a store is opened. A store runs one step at a time.
package purge
