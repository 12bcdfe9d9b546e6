// Package refs contains only tests. They check that every kind of ref gives the same guarantees:
// message order, backpressure, and no loss while a node leaves or stops.
//
// refs_test.go contains the table of the kinds of refs and their guarantees, and contract_test.go
// fails if a kind is missing from that table. The other files test guarantees that need a scenario
// of their own.
package refs
