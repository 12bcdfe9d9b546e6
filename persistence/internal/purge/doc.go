// Package purge removes rows that a journal no longer needs: those of large deletions, and unused heads.
//
// A store deletes events by raising DeletedTo in their head, which is atomic. If they are few, the same
// transaction removes their rows. Otherwise a [Purger] removes them afterwards, oldest first. So a deletion is
// unfinished exactly as long as the row of the event DeletedTo exists. To find such deletions without reading all heads,
// the transaction also writes a marker; see [MarkerPrefix].
//
// A [Releaser] removes the heads of actors that have stopped without storing anything; see package provisional.
//
// Markers and the other records of this package are heads without events. No release lists such a head as an id.
//
// # Guarantees
//
// An unfinished deletion is finished in the background: after a failed step, when the store reports it with
// [Purger.Resume], and when a store is opened. A store runs one step at a time. For the deletions of releases that
// write no markers, see [Purger.SearchUnmarked].
package purge

// Read purge.go, search.go, release.go.
