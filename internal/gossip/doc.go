// Package gossip implements the protocol by which nodes agree on the members of a cluster. Package
// membership states its guarantees, and holds the views, events and settings that programs use.
//
// The protocol is deterministic: it uses no clock, socket, goroutine, lock, global randomness or map
// order. Each zone runs it independently, and a [ZoneTable] keeps copies of the states of the other
// zones.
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
package gossip

// Design
//
// Nodes must agree on the members and their ages without a central store, although messages get
// lost and any node may crash. The shared data is therefore a State that any member may change, and
// Merge combines concurrent changes in an order-independent way. Decisions that must not conflict,
// such as assigning an up-number, are left to the leader, which waits for convergence first.
//
// A State has two parts. Its value consists of the members, the reachability table, a vector clock
// and the tombstones, and is identified by a hash, the digest. Its seen table lists the members
// that are known to have seen exactly that value, and starts afresh with every change. A View pairs
// a State with the membership.View that programs get of it, which derives the leader, the oldest
// member and convergence. StateOf leads back from that view, for components that need tombstones.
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
