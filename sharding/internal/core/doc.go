// Package core implements the sharding protocol as two state machines, [Coordinator] and [Region],
// and provides the strategies that place shards. It reads no clock, sends nothing and has no locks.
// The actors in package sharding pass events to its methods, and perform the effects that Take
// returns, in order.
//
// Each coordinator is identified by its term, which is the epoch of its singleton instance. The
// region to which a shard is granted is the shard's owner.
//
// # Guarantees
//
//   - Under each grant, at most one region hosts the shard, and every grant has a higher epoch than
//     all earlier grants. Regions obey only the coordinator with the newest term that they have
//     seen, so a replaced coordinator can't grant anything.
//   - A coordinator grants nothing until every live host has reported its shards in the
//     coordinator's term, so it never grants a shard that has an owner.
//   - Messages that are buffered during a hand-off arrive after those sent before it. Every region
//     sends the owner a marker ([LastSent]) after its last message, and the owner gives up the
//     shards when all markers have arrived. Hand-offs are numbered, so the markers of an abandoned
//     hand-off don't count for the next.
//   - Every stage of a hand-off has a timeout. If a region doesn't send its marker in time or is
//     unreachable, the move is cancelled, unless the owner is leaving.
//   - A region may give up a shard while some of its entities keep running as a linger group. For
//     as long as the group exists, each later host of the shard learns of it before starting any
//     entity.
//   - Every request is repeated until it is answered, so any message may be lost, duplicated or
//     delayed.
//   - The coordinator's cost of handling a message doesn't depend on the total number of shards.
//
// # Recovery of a coordinator
//
// Nothing is stored. A new coordinator asks every host for its shards, and treats the reports as
// authoritative. It waits until each host has answered, is known to have no region, or has been out
// of the membership for the removal margin. It skips the margin of a host that became Up after the
// coordinator had started, because no earlier coordinator can have granted it a shard. If two
// regions claim the same shard, the newer epoch wins, and the other region is told to stop it. A
// region is refused if its configured number of shards differs from that of the regions that host
// shards. A region whose journal differs from theirs is granted no shards.
package core

// Design
//
// The problem is to give each shard at most one host without a consensus store, while nodes fail
// and the coordinator itself moves. The regions hold the authoritative state, and periodically
// report all of it in a Register message. The coordinator's tables, with one peer per region and
// one shard record per shard, are rebuilt from these reports in every term.
//
// A region that has messages for a shard with an unknown home sends GetHomes. The coordinator
// chooses a host and sends it HostShard. It publishes the home, with Homes, only after the host has
// answered Started, so that no message goes to a host that refuses the grant.
//
// A hand-off has two stages. First the coordinator sends BeginHandOff to all regions. Each starts
// to buffer and sends LastSent to the owner, which reports it as Held. Then the coordinator sends
// HandOff to the owner, which answers Stopped, or Kept if it can't stop the shard. Hand-offs are
// started by an operator, by rebalancing, or to empty a host that leaves or drains.
//
// A shard is granted again only when its owner has reported that it doesn't host the shard, or
// can't be running it any more: the removal margin has passed, its lease has expired, or its
// process is proven dead. A region never hosts a shard again under a grant that it has given up.
// Messages carry a term and a sequence number, and late ones are dropped, so the rest of the code
// has to handle only loss. The extra rules for leases, lease failover and lingering entities are at
// the top of lease.go, lapse.go and lingergroup.go.
//
// Start reading with message.go, then region.go and coordinator.go.
