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
package owner

// Design
//
// Actors must not block, so a Client runs each lease operation on another goroutine. Each operation
// waits for the latch of the previous one, which preserves their order, and a counter of calls
// marks superseded requests and holds as stale. HandOver is independent of leases: a shutdown task
// sends Leave to the owning actor, follows the progress that the actor reports through Leaves, and
// sends Force if the hand-over stalls.
//
// Start reading with client.go, then leave.go.
