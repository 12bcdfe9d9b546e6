// Package storekit provides building blocks of Troupe's own stores for stores in other modules.
// They are optional, but with them the readers of a journal fetch bounded pages, share their reads,
// and can report events that were deleted before they were read.
//
// # Tour
//
// [Replay] implements persistence.EventReader.Replay, given a function that reads one page. A
// [Source] implements persistence.ReadJournal.Events, given two functions, and [Listeners]
// implements persistence.Notifier. [OnRelease] lets a store remove the head of an id that has
// stored nothing. [Superseded] identifies deletions of outdated durable states, which lose no
// information. [SkipsDeleted] lets a store omit deleted sagas from a list of ids. A store that is a
// [StatsProvider] appears in its node's metrics. [ReadText] reads a file with a password or a key.
// [IDMax] and the other limits specify what a store must be able to hold.
//
// # Guarantees
//
//   - [Replay] yields the events of a persistence id without gaps, or ends with an error that wraps
//     persistence.ErrCorrupt.
//   - [Source.Events] reads one bounded page at a time, and holds no resource of the store while
//     the consumer runs.
//
// # Duties
//
//   - Pass the context that the store's method received on to this package unchanged. Troupe sends
//     its requests to the store in that context, so that they pass through types that wrap the
//     store.
package storekit

// The package is a thin public layer over the internal packages paging, scan, provisional, notify,
// sagalist and setting. It converts between their types and its own, and adds no state or locks.
//
// Start reading with replay.go, then source.go.
