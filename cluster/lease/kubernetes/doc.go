// Package kubernetes is a lease store for package cluster/lease, backed by the Kubernetes API. Each
// lease is a Lease object of coordination.k8s.io/v1.
//
// [New] returns a [Store]. In a pod, the store needs no settings. kubectl get leases shows the
// holders. The objects have no renewTime, because holders don't rely on other nodes' clocks.
//
// # Guarantees
//
//   - The store fulfils the contract of [lease.Store]. A write names the resourceVersion that it
//     replaces, so only one of several concurrent writers succeeds.
//   - A request that fails with 429, 5xx or a broken connection is retried within the lease's
//     Timeout, and not before Retry-After. A retried write recognizes its own first attempt.
//   - The fencing token is the object's leaseTransitions. The token grows as long as the object
//     exists.
//   - Objects of other programs aren't touched, even if they have the name of a lease.
//
// # Duties
//
//   - The service account needs a role with the verbs get, create and update for leases in
//     the API group coordination.k8s.io.
//   - All nodes of a cluster need the same Namespace and Prefix.
//   - Each lease that is held costs a request every three seconds, by default. The Kubernetes API
//     can handle a few leases, but not a lease per shard. Use etcd or PostgreSQL for leases per
//     shard.
//   - Don't delete the objects while a cluster uses them. Their fencing tokens would restart at 1,
//     and the protected resources would refuse the new holders.
package kubernetes
