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
package reading

// Read type.go, through.go, followers.go, projector.go, checkpoints.go, wire.go, client.go, server.go.
