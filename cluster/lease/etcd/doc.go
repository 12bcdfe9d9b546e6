// Package etcd keeps leases in etcd, version 3.4 or later, for package cluster/lease. It needs no
// dependencies. Prefer module cluster/lease/etcdv3, which has etcd's official client and the same
// stored format.
//
// # Guarantees
//
//   - The store keeps what [lease.Store] promises. Each write is one transaction that compares
//     the version of a key, so of several writers, one succeeds.
//   - If a member of etcd is down, a learner or without a leader, the request is retried at the
//     other members within the lease's Timeout. A retried write recognizes its own first attempt.
//     A write waits for a frozen member until its time is up; the next request goes to another.
//   - The store signs in again when etcd refuses its token or doesn't answer.
//
// # Duties
//
//   - All nodes of a cluster need the same Prefix.
//   - Start etcd with --auto-compaction-retention=1h. Each renewal adds a revision, and by default
//     etcd keeps all revisions until it is full. [Store.Inspect] warns of that.
//   - If etcd has users, a client certificate must have no common name: the JSON gateway refuses it.
//   - Don't delete the keys while a cluster uses them. Their tokens would begin at 1 again, and
//     what they protect would refuse the new holders. That is also why this package doesn't use
//     the leases of etcd: their keys vanish with the holder.
//
// # Tour
//
// [New] returns a [Store]. It talks to the JSON gateway that each member of etcd has, so etcd
// must not run with --enable-grpc-gateway=false. etcdctl get --prefix troupe/lease/ shows the
// holders.
package etcd
