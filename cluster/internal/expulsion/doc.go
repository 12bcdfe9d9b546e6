// Package expulsion lets a lease store decide which side of a partition survives under the strategy
// LeaseMajority. The record of the downing lease lists the members that have been expelled. A side
// wins by adding the other members to that list with one compare-and-swap, which it may do only if
// none of its own members is listed. Unlike a lock, the list blocks nobody when the winner dies.
//
// Every member reads the record regularly, and downs the members that it lists. A losing side
// therefore stops in time even if its own downing decision is still far off.
//
// # Guarantees
//
//   - Of two sides that want to expel each other, at most one succeeds.
//   - A member that an operator has downed, or that was lost while Exiting, is listed as soon as the
//     store allows.
//   - An entry is binding, even if the links have recovered since it was requested.
//   - An entry stays for at least [Settings].ReleaseAfter. If the record has no room for new
//     entries, the winner holds the lease as a lock instead.
//   - Once links have been broken for StableAfter, a member keeps running only for [Settings].Grace
//     after its latest read that showed it not to be expelled. A link to an Exiting member counts
//     until that member is listed.
//   - A lease that another node holds as a lock is respected until it has been unchanged for its TTL,
//     or its holder is known to have stopped.
//   - The protocol is deterministic.
package expulsion

// Design
//
// Core is a protocol core without locks or I/O, which the cluster daemon drives on every node.
// Every record that it reads or writes goes through Core.act, which makes all decisions. So a write
// with an unknown outcome needs no special case: the next read shows whether it took effect. Results
// may arrive out of order. An outdated record does no harm, because a write that is based on it fails.
//
// Start reading with core.go. record.go has the stored format.
