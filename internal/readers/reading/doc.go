// Package reading reads the states and events of persistent entities directly from their journal,
// on any node. It never claims an entity or waits for one. Reads are therefore unaffected by
// passivation, moves and crashes. It starts an entity only so that it replaces an outdated snapshot
// (renewal.go).
//
// [Start] returns a [Type], which can read one state, read a history, or follow an entity's states
// or events. A [Projector] supplies a projection with the state after each event.
//
// # Guarantees
//
//   - Every state is computed from stored events, and is a deep copy.
//   - A follower's first state includes everything that was stored before the follower started.
//     Each later state has a higher sequence number.
//   - The followers of one entity on a node share their reads, and the followers of one type share
//     one search for changes. A slow follower never delays a read or another follower.
//     Cancelling a follower doesn't abort a read that other followers still need.
//   - A follower of states skips to the newest one, and receives it before it fails, unless its
//     context has ended or the journal has lost a state that it has seen.
//   - A follower of events yields each event once and in order, or fails. It never calls Evolve.
//   - A node that doesn't host the type needs no store: it reads through any host.
//
// # Lost events
//
// A database that fails over may lose its newest events, and the entity then reuses their sequence
// numbers. Every state that is cached, whether for followers, by a projector or in a checkpoint,
// therefore carries the fingerprint of its last event. Before a cached state is reused, the
// fingerprint is compared with the journal. If the event is missing or differs, the state is
// rebuilt. If the event has been damaged, the state is kept, and a warning is logged once.
//
// For a projector, the comparison costs one query for each event-sourced entity in a batch. That query
// reads up to 32 consecutive events of the entity.
//
// # Redaction
//
// The management API must show nothing that the Inspect method of a state hides, so this package
// applies that method to the stored forms of the state.
//
// The journal doesn't hold a state only as a value of its own type. A durable state may be stored
// as an older type that an adapter converts, and a saga stores its state as JSON. Components
// therefore describe their stored forms with [DeclareRedactor], and the management API passes each
// value through package inspection, or a method of [Redactor]. If Inspect exists but can't be
// applied, these functions return an error instead of the value. Errors don't quote the program's
// own errors or panic values, which may contain the hidden data.
//
// # Lost and damaged events
//
// Followers check for lost events whenever the entity changes, when another follower joins, and
// about every 5 s. With more than 500 followed entities of a type, the interval is 10 ms per
// entity. The check may have to read the whole state, so states above 16 KiB are included only in
// every twelfth periodic check.
//
// A state projection stops at an event that it can't read or apply. Whether an operator has to skip
// it once or again depends on the cause:
//
//   - If the event's type is unknown or Evolve panics, a new release may fix the cause. The skip is
//     therefore remembered only in the memory of the running process, for up to 4,096 entities. If
//     the projection moves or its node restarts before it reaches the entity's next snapshot, you
//     must skip again.
//   - If the event has a wrong checksum, one skip is enough. If it was damaged only after the
//     projection had handled it, you needn't skip at all, as long as the entity's state stays in
//     the projection's cache or a snapshot follows.
//
// If the last event that a reader has applied is damaged later, the reader keeps its state, and so
// misses a loss of events that has happened before the damage. The node logs one warning.
package reading

// Design
//
// All reads use a states.Cursor, which rebuilds one entity's state from snapshots and events with
// the application's own code. On a node that doesn't host the type, the cursor's journal is a
// client that sends queries to the server on a host.
//
// Followers share one cached state for each entity, a followedEntity. One goroutine for each type
// searches the journal for changed entities, and queues them for a refresh. A few reader goroutines
// perform the refreshes and wake the followers. Refresh requests are numbered, so a new follower
// can wait for a read that began after it joined. followers.mu guards all cached states and queues,
// and is released during reads. An entity has at most one refresh queued or running.
//
// Followers must leave the processors to the entities. Three mechanisms ensure that. Followers that
// need only a rendering of the state, such as its JSON, form an audience, for which one goroutine
// copies and renders each state. Followers with news aren't woken all at once, but wait in one of
// the node's lines. And a large state is copied only after a pause (pace.go). A line's lock may be
// taken while followers.mu is held, but not the other way round.
//
// The followers of an entity's events share a followedEntity too, which caches the newest
// events, a states.Tail, in place of the state. Each follower keeps the fingerprint of the last
// event that it has passed. If the tail contains that event, the follower needs no query. Otherwise
// it reads the journal itself, as History does, and only that read reports a deletion or a loss.
//
// A Projector keeps the states of recently seen entities in an LRU cache, and may save evicted
// states as checkpoints. If an event is unusable, the following states can't be computed, and the
// projector jumps to the next snapshot; see gap. A projection never calls its Projector
// concurrently, so the Projector has no lock.
//
// A Type also keeps the notes of feeds in the entities' journal (notes.go), because a feed may run on
// a node that reaches that journal only through a host. They are the only events that it writes.
//
// Start reading with type.go, then followers.go and projector.go.
