// Package storekit has the parts of Troupe's own stores that a store in another module can use too. A journal works without
// them, but with them its readers are bounded, share their reads, and report deletions.
//
// # Guarantees
//
//   - [Replay] yields the events of a persistence id without gaps, or ends with an error that wraps persistence.ErrCorrupt.
//   - [Source.Events] reads one bounded page at a time, and holds no resource of the store while the consumer works.
//
// # Duties
//
//   - Pass the context of the store's method on unchanged. Troupe's requests to the store travel in that context, so that they
//     pass through types that wrap the store.
//
// # Tour
//
// [Replay] implements persistence.EventReader.Replay with a function that reads a page. A [Source] implements
// persistence.ReadJournal.Events with two functions, and [Listeners] implements persistence.Notifier. [OnRelease] lets a store remove
// the head of an id that has stored nothing. [Superseded] identifies the deletions that lose no information.
// A store that is a [StatsProvider] appears in its node's metrics.
package storekit

// Read replay.go, source.go, hooks.go, stats.go.
