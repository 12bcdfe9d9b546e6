// Package membership is the gossip protocol by which nodes agree on the members of a cluster.
// Programs use its types to read the cluster's view and events. The protocol consists of plain
// values and one step function.
//
// Guarantees:
//
//   - A member's status only moves forward: joining, weakly up, up, leaving, exiting,
//     down, removed. When two views meet, the later status wins. Down is final, and a
//     removed incarnation never comes back.
//   - Views of one cluster form a lattice: nodes that have received the same gossip have
//     the same view, even if messages were reordered, repeated or lost.
//   - A leader acts only when every member that counts has seen exactly the state it acts on. The
//     leader assigns up-numbers, which record age, under the same condition. Up-numbers are never
//     reused and never change.
//   - Only the first seed forms a cluster. The first seed forms no cluster while another seed is in
//     a cluster, while a member invites it, or, by default, while other seeds can't be asked.
//   - The size of a state depends on the members and recent removals, not on history. Changes
//     travel as deltas. An idle member occasionally sends a digest to one other member, whatever
//     the size of the cluster.
//   - Equal inputs give equal effects: the protocol uses no clock, socket, goroutine,
//     lock, global randomness or map order.
//
// A cluster may consist of several zones. Each zone runs this protocol by itself, and a [ZoneTable]
// keeps copies of the states of the other zones.
//
// Programs need [Node], [Member], [Status], [View], [Config] and the events. The names of the
// protocol are exported for Troupe's own packages: [Core] and [New], the inputs and effects,
// the messages such as [Gossip], [Delta], [Digest] and [InitJoin], and [VClock], [ZoneTable],
// LeaderActions, WeakActions, Merge and Assemble. They keep working like every other exported
// name, but get no new features.
//
// The owner of a [Core] must:
//
//   - call [Core.Step] from one goroutine, with times that never decrease;
//   - carry out the effects in order;
//   - step with [Tick] when [Core.Next] says so;
//   - report with [Observed] which members the failure detector can reach;
//   - start heartbeats at [Joined];
//   - hand over after [ExitStarted] and then report [ExitDone];
//   - stop all work after [Shutdown], since this incarnation can't join again.
//
// The first seed listens briefly before it forms a cluster, and members look for seeds they have
// lost. A second cluster can still form if the members of the first cluster can't reach the seeds.
// The two clusters never merge: they have different creation stamps and refuse each other's gossip.
// Each cluster reports the other when they meet, and one of them shuts itself down: a cluster that the
// journal has fenced, else a much smaller cluster, else the younger cluster. No cluster gives way to a
// cluster that would refuse its nodes.
package membership

// Reading order: node.go, status.go, member.go and version.go define the terms, and
// compat.go which nodes fit together. vclock.go, reach.go and state.go are the gossiped
// value and its merge. view.go answers questions (leader, convergence, oldest member),
// leader.go makes the leader's decisions, and numbers.go decides which up-numbers are safe
// to give. config.go, core.go, effect.go and message.go are the interface of the core,
// which steps through seed.go, seedanswer.go, join.go, invite.go, age.go, othercluster.go,
// yield.go and gossip.go. zone.go, zonetable.go and zonewire.go are what a node knows of the other zones
// of its cluster, each of which has cores of its own. trail.go, delta.go and statewire.go
// keep messages small. ring.go picks who monitors a node, target.go picks gossip partners,
// and diff.go turns changes into events.
