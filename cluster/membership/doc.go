// Package membership implements the gossip protocol by which nodes agree on the members of a
// cluster. Programs use its types to read the cluster's view and events: [Node], [Member],
// [Status], [View] and [Event]. [Config] holds the protocol's settings.
//
// A cluster may consist of several zones. Each zone runs this protocol independently, and a
// [ZoneTable] keeps copies of the states of the other zones.
//
// # Guarantees
//
//   - A member's status only moves forward: joining, weakly up, up, leaving, exiting, down,
//     removed. When two views are merged, the later status wins. Downing can't be undone, and a
//     removed incarnation never rejoins.
//   - Views of one cluster form a lattice: nodes that have received the same gossip have the same
//     view, even if messages were reordered, repeated or lost.
//   - The leader makes members Up, assigns up-numbers and removes members only when every active
//     member has seen exactly the state that the leader acts on. Up-numbers are never reused and
//     never change.
//   - Only the first seed forms a cluster. It doesn't do so while another seed is in a cluster,
//     while a member invites it to join, or, by default, while other seeds can't be contacted.
//   - The size of the state depends on the current members and recent removals, not on the
//     cluster's history. Changes are sent as deltas. An idle member only sends an occasional digest
//     to one other member, whatever the size of the cluster.
//   - The protocol is deterministic: it uses no clock, socket, goroutine, lock, global randomness
//     or map order.
//
// # Two clusters with the same name
//
// The first seed waits briefly before it forms a cluster, and the members of an existing cluster
// keep probing the seeds that they have lost. A second cluster can still form if those members
// can't reach the seeds. The two clusters never merge, because they have different creation stamps
// and refuse each other's gossip.
//
// When they come into contact, each reports the other, and one of them shuts down: the one that the
// journal has fenced, otherwise one that is much smaller, otherwise the younger one. A cluster
// doesn't shut down if the other cluster would refuse its nodes.
//
// # Running the protocol
//
// The protocol itself is exported for Troupe's own packages: [Core] and [New], the inputs and
// effects, messages such as [Gossip], [Delta], [Digest] and [InitJoin], and [VClock], [ZoneTable],
// LeaderActions, WeakActions, Merge and Assemble. These names keep working like every other
// exported name, but get no new features.
//
// The owner of a [Core] must:
//
//   - call [Core.Step] from one goroutine, with times that never decrease;
//   - carry out the effects in order;
//   - pass a [Tick] at the time that [Core.Next] returns;
//   - report the results of the failure detector with [Observed];
//   - start sending heartbeats after [Joined];
//   - hand over the node's work after [ExitStarted], and then report [ExitDone];
//   - stop all work after [Shutdown], since this incarnation can't join again.
package membership

// Design
//
// Nodes must agree on the members and their ages without a central store, although messages get
// lost and any node may crash. The shared data is therefore a State that any member may change, and
// Merge combines concurrent changes in an order-independent way. Decisions that must not conflict,
// such as assigning an up-number, are left to the leader, which waits for convergence first.
//
// A State has two parts. Its value consists of the members, the reachability table, a vector clock
// and the tombstones, and is identified by a hash, the digest. Its seen table lists the members
// that are known to have seen exactly that value, and starts afresh with every change. A View adds
// the local node's perspective, and derives the leader, the oldest member and convergence.
//
// Core is the state machine of one node. Core.Step handles one input, and then calls settle, which
// does all work that the new state or the time requires. A node first asks the seeds whether they
// are in a cluster, and then asks one member to admit it. As a member, it pushes each change to a
// few random members, and acknowledges each value to the leader. Periodic gossip rounds repair lost
// messages. The core keeps a trail of recent values, so that it can usually send a Delta instead of
// the whole state.
//
// There are no locks. The code relies on these invariants:
//
//   - The slices of a published State are never modified; every change copies them. Views can
//     therefore be shared between goroutines.
//   - All lists in a State are sorted by node. The clock, the seen table and the reachability table
//     refer only to current members.
//   - A node is never both a member and a tombstone.
//   - No two members have the same up-number in any view. The proof is in numbers.go.
//
// Start reading with state.go, then view.go and core.go.
