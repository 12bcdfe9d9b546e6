// Package owner provides lease handling and hand-over logic for the components that own an
// exclusive resource: the manager of a singleton, a region and its shards, and the node that
// resolves a network partition.
//
// # Guarantees
//
//   - The operations of a [Client] are applied to the lease in the order of the calls, however
//     their goroutines are scheduled. A delayed release therefore never undoes a later acquisition.
//   - [Hold.Valid] is false as soon as the lease has expired, is lost or is being released, even in
//     a process that has just woken from a pause. An owner calls it before each message. A lease
//     can't stop a handler that is already running.
//   - A leaving node whose work can't be stopped stays in the cluster, because the same work would
//     otherwise also start on another node. See [HandOver].
//
// # Choosing an owner
//
// [WasReady] reports whether this node has been ready at least once. Components prefer such nodes
// when they assign work, so a node that starts with a bad configuration receives no share of the
// requests.
//
// A node keeps this status even if it later stops being ready. Readiness often fails on all nodes
// at once, for instance when their database fails, and moving work at that moment would only make
// things worse.
//
// # The owner of a journal
//
// [SetRoll] tells package cluster where the cluster that owns the journal lists its members.
package owner

// Design
//
// Actors must not block, so a Client runs each lease operation on another goroutine. Each operation
// waits for the latch of the previous one, which preserves their order, and a counter of calls
// marks superseded requests and holds as stale. HandOver is independent of leases: a shutdown task
// sends Leave to the owning actor, follows the progress that the actor reports through Leaves, and
// sends Force if the hand-over stalls.
//
// WasReady polls the readiness checks in the background, from the moment when the node is Up until
// they first pass. A counter is incremented before and after each run, so it is odd while the
// checks are running. ReadinessNeed uses that counter to detect checks that wait for the very work
// that is being withheld from the node.
//
// Start reading with client.go, then leave.go.
