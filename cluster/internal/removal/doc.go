// Package removal delays the removal of a downed member that may still be running.
//
// The removal margin assumes that the member lost all its links at once, and has therefore waited as long as
// the survivors. If its links broke one after another, the member's own wait began later. So the leader asks all
// members when they last answered a heartbeat of the downed member, and treats the latest answer as the start of a clean partition.
// Shards and singletons start elsewhere only after the removal.
//
// # Guarantees
//
//   - A downed member stays in the membership until it must have stopped itself, or has confirmed that it is stopping.
//   - A member that has crashed or was cut off cleanly is removed after one round trip, also if an operator downs it early.
//   - A member that doesn't answer the leader, such as a node of release 0.5, delays the removal by at most
//     [Settings].AnswerWithin. The member's contacts then remain unknown.
//   - Equal inputs give equal effects.
package removal

// Reading order: message.go, guard.go, downed.go.
