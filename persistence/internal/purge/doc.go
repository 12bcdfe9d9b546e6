// Package purge removes rows that a journal no longer needs: the events of large deletions, and
// unused heads.
//
// A store deletes events atomically by raising DeletedTo in their head. If there are only a few,
// the same transaction removes their rows. Otherwise a [Purger] removes the rows afterwards in
// steps, oldest first. A deletion is therefore unfinished for exactly as long as the row with the
// sequence number DeletedTo exists. So that unfinished deletions can be found without reading all
// heads, the transaction also writes a marker; see [MarkerPrefix].
//
// A [Releaser] removes the heads of actors that have stopped without storing anything; see package
// provisional.
//
// Markers and the other records of this package are stored as heads without events. No Troupe
// release includes such heads when it lists persistence ids.
//
// # Guarantees
//
// An unfinished deletion is completed in the background: after a failed step, when the store
// reports it with [Purger.Resume], and when a store is opened. A store runs one step at a time. For
// deletions by older releases, which write no markers, see [Purger.SearchUnmarked].
package purge

// Removing many rows in one transaction would hold up all other writes, so a Purger works in short
// steps whose size adapts to the database's speed. Its progress is implied by the rows that remain,
// so any process can resume after a crash. A Releaser is independent of the Purger. It must never
// remove a head on which a running owner relies for fencing. It therefore tracks claims under
// Releaser.mu, and checks each removal again while the store has locked the head.
//
// Start reading with purge.go, then release.go.
