// Package removal delays the removal of a downed member that may still be running.
//
// The removal margin assumes that the member lost all its links at once, and has therefore waited as long as
// the survivors. If its links broke one after another, the member's own wait began later. So the leader asks all
// members when they last answered a heartbeat of the downed member, and treats the latest answer as the start of a clean partition.
// Downed members can't be asked, so their own heartbeats count for the downed members that they still reached.
// Shards and singletons start elsewhere only after the removal.
//
// # Guarantees
//
//   - A downed member with a broken link stays in the membership until it has confirmed that it is stopping, or the
//     margin of a partition at its last reported contact is over. The removal comes earlier if the running margin covers
//     that time. This also holds under a leader that has joined meanwhile.
//   - A member without a broken link is expected to learn of the decision, and isn't retained.
//   - A member that has crashed or was cut off cleanly is removed after one round trip, also if an operator downs it early, unless
//     one of its links had broken before, such as the link to a member that crashed earlier.
//   - A member that doesn't answer the leader, such as a node of release 0.5, delays the removal by at most
//     [Settings].AnswerWithin. The member's contacts then remain unknown.
//   - Equal inputs give equal effects.
package removal

// Reading order: message.go, guard.go, downed.go.
