// Package crdt has conflict-free replicated data types: values that several nodes can
// change at the same time, and that merge into one.
//
// # Guarantees
//
//   - Merge is commutative, associative and idempotent. So it doesn't matter in which
//     order, or how often, nodes receive changes.
//   - A change also returns its delta: a small value of the same type. Merging the deltas,
//     in any order, has the same result as merging the values (Almeida, Shoker and Baquero,
//     Delta state replicated data types, 2018).
//   - Values are immutable. A change returns a new value, which shares memory with the old
//     one.
//   - Equal values have equal bytes.
//
// # Duties
//
// A [Replica] must make its changes one after another, each to the result of the last one.
// The number of a replica must never be used again, and 0 isn't one.
//
// # Tour
//
// The types are [Counter], [Register], [Grow] and [Keyed]; the types of package ddata are
// built from them. Keys and elements are bytes here, so a node can merge values for which
// it has no Go type.
//
// Every replica that changes a value leaves a trace in it. [Prune] removes the traces of
// those that are gone.
//
// Replicas that have missed deltas find what they lack with [Keyed.Unseen] and [Reconcile].
package crdt

// Read dot.go, context.go, value.go, counter.go, register.go, grow.go, keyed.go, cell.go, delta.go, index.go,
// fingerprint.go, retired.go, difference.go, ranges.go.
