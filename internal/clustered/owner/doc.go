// Package owner has what the owners of an exclusive resource share: the manager of a singleton, a
// region and its shards, and the node that decides a partition.
//
// # Guarantees
//
//   - The operations of a [Client] reach the lease in the order of the calls, however late their
//     goroutines run. So a release never ends a hold that was acquired after it.
//   - [Hold.Valid] is false from the moment at which the lease has expired, was lost or is being
//     released, also in a process that has just woken from a pause. An owner calls it before each
//     message. No lease stops a handler that is running already.
//   - A node whose work can't be stopped stays in the cluster, because the work would start on
//     another node otherwise. See [HandOver].
package owner

// Reading order: client.go, leave.go, disposable.go, precondition.go.
