// Package artifact is the domain of the artifactstate example: two facts about a pair of
// user and artifact, and the commands that change them.
//
// Guarantees:
//
//   - Deciding and evolving are pure functions of their arguments. They are tested without
//     actors, and replaying the events of a pair always gives the same state.
//   - Ids of pairs are unambiguous: two different pairs have different ids, whatever
//     characters the user ids contain.
//   - A command that changes nothing makes no event, so a request may be repeated any
//     number of times.
//   - A change is not made after its sender has stopped waiting: each command carries a
//     deadline, after which [Decide] refuses it.
//
// Duties: the clocks of the machines must agree to well within the ask timeout, because one
// machine sets the deadline of a command and another one checks it.
package artifact

// Reading order: pair.go, command.go, state.go, wire.go.
