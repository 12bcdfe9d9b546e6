// Package removal delays the removal of a downed member that may still be running. This also delays
// the failover, because shards and singletons start elsewhere only after the removal.
//
// The removal margin assumes that the member lost all its links at once, so that it downs itself at
// about the same time as the survivors down it. If its links broke one after another, it may stop
// much later. The leader therefore asks all members when they last answered a heartbeat from the
// downed member, and waits as if a partition had begun at the latest of those times. Other downed
// members can't be asked. Each of them is assumed to have answered until its own last heartbeat,
// unless its link to the member broke earlier. That contact is ignored if the strategy would make
// the downed members stop even together.
//
// That contact counts if an operator downs so many members that the strategy would have kept them,
// because they may keep each other running. The wait then starts at the last heartbeat of any of them.
//
// # Guarantees
//
//   - A downed member with a broken link isn't removed until it has confirmed that it is stopping,
//     or until it must have stopped, judging by its last reported contact. It is removed earlier if
//     the normal removal margin covers the remaining time. This also holds under a leader that has
//     joined in the meantime.
//   - The removal of a member without a broken link isn't delayed, because that member is expected
//     to learn that it was downed.
//   - A member that has crashed or lost all links at once is removed after one round trip, even if
//     an operator downs it early. The exception is a member that already had a broken link to a
//     member that the survivors could still reach.
//   - An unreachable member that is Exiting, and hasn't said that it has finished, is treated as if
//     the strategy had downed it. It stops itself by then if it has lost all active members.
//   - The leader keeps asking an active member that doesn't answer. In the end, it assumes that this
//     member had contact with the downed one until the cluster converged.
//   - A member that stops being active before it answers gets only the first
//     [Settings].AnswerWithin. Its contacts with the downed member remain unknown.
//   - The protocol is deterministic.
package removal

// Design
//
// Guard is a protocol core without locks, which the cluster daemon drives on every node. It tracks
// each downed member through the phases following, asking, waiting and released. Its Retain effect
// tells the membership core which members it must not remove. Every member is on that list until it
// has been released, so a removal can't overtake the guard. Reports carry durations rather than
// times, so the nodes' clocks needn't agree.
//
// Start reading with guard.go, then downed.go and exiting.go.
