// Package roster keeps what a singleton or a shard coordinator has to know about the
// membership: the hosts of a role, from the oldest to the youngest, and the hosts that
// have gone recently.
//
// # Guarantees
//
//   - Hosts are ordered by age, and the order is the same on every node that has seen the
//     same members. A new host never comes before an existing one.
//   - A host that disappears is remembered together with the time since which it counts
//     as gone: when it was first seen Down, or else when it was first missing. Its
//     successor waits for a margin from then on, unless the host's process is proven to have ended.
//   - A Roster is a value driven by its owner: no clock, no lock, no goroutine. Its size
//     is bounded by the members present and those gone recently.
//
// # Duties
//
// Call [Roster.Update] for every change of the membership, with times that never go back.
// A node that joins knows nothing about hosts that had gone before: before replacing
// anything, ask [Roster.Knows].
package roster
