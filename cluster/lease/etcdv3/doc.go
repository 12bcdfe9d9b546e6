// Package etcdv3 keeps leases in etcd, version 3.4 or later, through etcd's official gRPC client.
// It is a module of its own, so that other programs don't depend on gRPC. Prefer it to package
// cluster/lease/etcd, which needs etcd's JSON gateway and can't sign in with a client certificate.
//
// # Guarantees
//
//   - The store keeps what [lease.Store] promises. Each write is one transaction that compares
//     the version of a key, so of several writers, one succeeds.
//   - Keys and values are those of package cluster/lease/etcd. Nodes of one cluster may use either
//     package, so a rolling update can switch between them.
//   - An operation is retried within [Config.Timeout] if a member is down, frozen, a learner or
//     without a leader. A retried write recognizes its own first attempt.
//   - The store recovers without a restart after etcd was rebuilt or the password has changed.
//
// # Duties
//
//   - All nodes of a cluster need the same Prefix.
//   - Start etcd with --auto-compaction-retention=1h. Each renewal adds a revision, and by default
//     etcd keeps all revisions until it is full. [Store.Inspect] warns of that.
//   - Don't delete the keys, or restore etcd from a backup, while a cluster uses them. Their tokens
//     would go back, and what they protect would refuse the new holders. That is also why this
//     package doesn't use the leases of etcd: their keys vanish with the holder.
//
// # Tour
//
// [New] returns a [Store]. To let a configuration file choose it, pass
// config.As("etcdv3", etcdv3.Config.Open) to config.Load.
//
// Read config.go, store.go, retry.go, connection.go.
package etcdv3
