// Package roster tracks the membership information that singletons and shard coordinators need: the
// hosts of a role, from the oldest to the youngest, and the hosts that were recently removed.
//
// # Guarantees
//
//   - Hosts are ordered by age, and the order is the same on every node that has seen the same
//     members. A new host never sorts before an existing one.
//   - A removed host is remembered with the time at which it was first seen Down or, failing that,
//     first found missing. Its successor waits for the removal margin from that time, unless there
//     is proof of death.
//   - A Roster has no clock, lock or goroutine. Its size is bounded by the number of current and
//     recently removed members.
//
// # Duties
//
// Call [Roster.Update] for every change of the membership, with times that never decrease. A node
// doesn't know the hosts that were removed before it joined, so check [Roster.Knows] before taking
// over a singleton or shard.
package roster
