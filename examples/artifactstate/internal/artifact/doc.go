// Package artifact is the domain logic of the artifactstate example. For each [Pair] of a user and
// an artifact, it tracks whether the user has read the artifact and whether the artifact is in the
// user's feed.
//
// Guarantees:
//
//   - [Decide] and [State.Evolve] are pure functions. They are tested without actors, and replaying
//     the events of a pair always produces the same state.
//   - Different pairs have different entity ids, whatever characters the user ids contain.
//   - A command that changes nothing produces no event, so a request may be repeated any number of
//     times.
//   - A change is not accepted after its sender has stopped waiting. Each such command carries a
//     deadline, after which [Decide] refuses it.
//
// The clocks of the machines must agree to well within the ask timeout, because one machine sets
// the deadline of a command and another one checks it.
package artifact

// Decide turns a Command into at most one Event, and Evolve applies the Event to a State. The
// package does no I/O and receives the time as an argument; package node wraps it in an entity.
//
// Start reading with command.go, then state.go.
