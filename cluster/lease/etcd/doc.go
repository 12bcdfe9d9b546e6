// Package etcd is a lease store for package cluster/lease, backed by etcd 3.4 or later. The package
// has no third-party dependencies. Prefer module cluster/lease/etcdv3, which has etcd's official
// client and the same stored format.
//
// [New] returns a [Store]. The store uses the JSON gateway of etcd's members, so etcd must not run
// with --enable-grpc-gateway=false. etcdctl get --prefix troupe/lease/ shows the holders.
//
// # Guarantees
//
//   - The store fulfils the contract of [lease.Store]. Each write is one transaction that compares
//     the version of a key, so only one of several concurrent writers succeeds.
//   - If a member of etcd is down, a learner or without a leader, the request is retried at the
//     other members within the lease's Timeout. A retried write recognizes its own first attempt. A
//     write waits for a frozen member until the write times out; the next request goes to another
//     member.
//   - The store authenticates again when etcd refuses its token or doesn't answer.
//
// # Duties
//
//   - All nodes of a cluster need the same Prefix.
//   - Start etcd with --auto-compaction-retention=1h. Each renewal adds a revision, and by default
//     etcd keeps all revisions until it is full. [Store.Inspect] warns about this risk.
//   - If etcd has users, a client certificate must have no common name: the JSON gateway refuses it.
//   - Don't delete the keys while a cluster uses them. Their fencing tokens would restart at 1, and
//     the protected resources would refuse the new holders. For the same reason, this package
//     doesn't use etcd's native leases, whose keys vanish with the holder.
package etcd
