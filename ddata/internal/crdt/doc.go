// Package crdt implements conflict-free replicated data types: values that several nodes can change
// concurrently, and whose versions can always be merged.
//
// # Usage
//
// The types are [Counter], [Register], [Grow] and [Keyed]; the types of package ddata are built
// from them. Keys and elements are opaque bytes here, so a node can merge values for which it has
// no Go type.
//
// A Counter or a Keyed keeps metadata for every replica that has changed it. [Prune] removes the
// metadata of retired replicas, which will never make another change. Replicas that have missed
// deltas find the missing changes with [Keyed.Unseen] and [Reconcile].
//
// # Guarantees
//
//   - Merge is commutative, associative and idempotent. So it doesn't matter in which order, or how
//     often, nodes receive changes.
//   - A change also returns its delta: a small value of the same type. Merging the deltas, in any
//     order, has the same result as merging the values (Almeida, Shoker and Baquero, Delta state
//     replicated data types, 2018).
//   - Values are immutable. A change returns a new value, which shares memory with the old one.
//   - Equal values have equal encodings.
//
// # Duties
//
// A [Replica] must make its changes one after another, each to the result of the previous change. A
// replica id must never be reused, and must not be 0.
package crdt

// # Design
//
// Most of the package serves Keyed, which must support removals without keeping tombstones. Every
// write has a unique id, its Dot. A Keyed stores the dots of the current writes under each key, and
// a Context with all dots that it has ever seen. A dot that is in the context but not under its key
// was removed or overwritten. A dot that isn't in the context is new. Merge relies on this
// distinction, so a delta whose context lists a live dot must also contain that dot's entry.
//
// A removal also discards counters, whose totals must never shrink. floor.go reconciles the two.
//
// Entries are kept in immutable treaps. Two versions of a value share most of their tree nodes, so
// deltas, fingerprints and indexes can be computed by visiting only the nodes that differ. Values
// need no locks. RetiredSets and Fingerprint are mutable, and their owner must serialise access to
// them.
//
// Start reading with context.go, then keyed.go and cell.go.
