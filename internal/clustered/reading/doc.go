// Package reading reads the stored states and events of persistent entities from their journal, on any node. It never starts, claims
// or messages an entity, so passivation, moves and crashes don't concern it, and an entity doesn't notice its readers.
//
// # Guarantees
//
//   - Every state is the result of stored events, and is a deep copy.
//   - A follower's first state has all that was stored before the follower began. Later states have higher numbers.
//   - The followers of one entity on a node share their reads, and the followers of one type share one search for changes. No read
//     waits for a follower.
//   - A node that doesn't host the type needs no store: it reads through any host.
//
// # Lost events
//
// A database that fails over may lose its newest events, and the entity then reuses their numbers.
// So every state that is kept for later, by followers, by a projector or in a checkpoint, carries
// the fingerprint of its last event. Before such a state is used again, that event is compared with
// the journal. If the event is missing or differs, the state is rebuilt.
package reading

// Read type.go, through.go, followers.go, search.go, refresh.go, stats.go, projector.go, advance.go,
// gap.go, checkpoints.go, wire.go, client.go, server.go.
