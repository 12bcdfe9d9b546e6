// Package kubernetes keeps leases in the Kubernetes API, for package cluster/lease. Each
// lease is a Lease object of coordination.k8s.io/v1.
//
// # Guarantees
//
//   - The store keeps what [lease.Store] promises. A write names the resourceVersion that it
//     replaces, so of several writers, one succeeds.
//   - A request that meets 429, 5xx or a broken connection is retried within the lease's Timeout,
//     and not before Retry-After. A retried write recognizes its own first attempt.
//   - The fencing token is the object's leaseTransitions. It grows as long as the object
//     exists.
//   - Objects of other programs aren't touched, even if they have the name of a lease.
//
// # Duties
//
//   - The service account needs a role with the verbs get, create and update for leases in
//     the API group coordination.k8s.io.
//   - All nodes of a cluster need the same Namespace and Prefix.
//   - Each lease that is held costs a request every three seconds, by default. The Kubernetes
//     API is made for some of them, not for one per shard. Use etcd or PostgreSQL for those.
//   - Don't delete the objects while a cluster uses them. Their tokens would begin at 1 again,
//     and what they protect would refuse the new holders.
//
// # Tour
//
// [New] returns a [Store]. In a pod, it needs no settings. kubectl get leases shows the
// holders. The objects have no renewTime, because holders don't rely on clocks of others.
package kubernetes
