// Package core has the protocol of sharding as values: the shard coordinator, the region
// of a node, and the strategies that place shards. It reads no clock, sends nothing and
// locks nothing; inputs go into methods, effects come out in order.
//
// # Guarantees
//
//   - Under each grant, at most one region hosts the shard, and every grant has a higher
//     epoch than all before it. Regions obey only the newest coordinator that they
//     have heard of, so an old one can't grant anything.
//   - A coordinator grants nothing until it knows what every live host hosts under the
//     newest term, so it never grants a shard that has an owner.
//   - Messages held back during a hand-off arrive after those sent before it:
//     every region sends the old owner a marker after its last message, and the owner
//     gives up the shards when it has all markers. Hand-offs are numbered, so the markers
//     of an abandoned one don't count for the next.
//   - Every stage of a hand-off has a time limit and a way out. If a region doesn't hold
//     back messages in time or is unreachable, a move that nothing forces is called off.
//   - A region may give up a shard while some of its entities still run, as a remnant. Each later
//     host of the shard knows of that remnant before it starts an entity, until the remnant is over.
//   - Everything is repeated until it is answered, so every message may be lost,
//     duplicated or delayed.
//   - What a message costs the coordinator doesn't depend on the number of shards.
//
// # How a coordinator learns what it must know
//
// Nothing is stored. A new coordinator asks every host. It waits until each of them has
// answered, has said that it has no region, or has been out of the membership for the
// margin. What the hosts report is the truth. If two regions claim the same shard, the
// newer epoch wins, and the other region is told to stop. A region whose number of shards
// differs from that of the regions with shards takes no part. A region whose journal differs
// from theirs gets no shards.
package core

// Reading order: message, region, region_leave, region_doubt, hosting, lingering, warmup; strategy, planner, evacuation; coordinator, peer, hosts, shard,
// handoff, remnant, rebalance, load, operator, reason; lease, lapse; wire.
