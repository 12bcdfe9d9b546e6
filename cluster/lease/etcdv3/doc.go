// Package etcdv3 is a lease store for package cluster/lease, backed by etcd 3.4 or later through
// etcd's official gRPC client. The package is a separate module, so that other programs don't
// depend on gRPC. Prefer this package to cluster/lease/etcd, which needs etcd's JSON gateway and
// can't authenticate with a client certificate.
//
// [New] returns a [Store]. To let a configuration file select this store, pass config.As("etcdv3",
// etcdv3.Config.Open) to config.Load.
//
// # Guarantees
//
//   - The store fulfils the contract of [lease.Store]. Each write is one transaction that compares
//     the version of a key, so only one of several concurrent writers succeeds.
//   - Keys and values have the same format as in package cluster/lease/etcd. Nodes of one cluster
//     may use either package, so a rolling update can switch between them.
//   - An operation is retried within [Config.Timeout] if a member is down, frozen, a learner or
//     without a leader. A retried write recognizes its own first attempt.
//   - The store recovers without a restart after etcd was rebuilt or the password has changed.
//   - All operations and connections share one token, simple or JWT, until etcd refuses it. Timeouts
//     replace only a simple token, and at a limited rate.
//
// # Duties
//
//   - All nodes of a cluster need the same Prefix.
//   - Start etcd with --auto-compaction-retention=1h. Each renewal adds a revision, and by default
//     etcd keeps all revisions until it is full. [Store.Inspect] warns about this risk.
//   - Don't delete the keys, or restore etcd from a backup, while a cluster uses them. Their
//     fencing tokens would decrease, and the protected resources would refuse the new holders. For
//     the same reason, this package doesn't use etcd's native leases, whose keys vanish with the
//     holder.
//   - gRPC's logger is process-wide, so the store doesn't replace it. By default that logger writes
//     only gRPC's own errors to standard error; grpclog.SetLoggerV2 redirects them. The store logs
//     nothing, and returns the causes of failed connections in its errors.
package etcdv3

// Each lease is one etcd key, whose version serves as the version of the lease record. Store.retry
// splits an operation into attempts with their own timeouts, so that one frozen member of etcd
// doesn't use up the whole time. Attempts share a reference-counted connection, guarded by
// connector.mu. After a timeout, the connector replaces that connection, and closes the old one
// when its last attempt has finished. The store authenticates through etcdtoken.Keeper instead of
// etcd's client, so that all connections share one authentication token.
//
// Start reading with store.go, then retry.go and connection.go.
