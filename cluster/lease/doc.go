// Package lease provides distributed leases: locks that expire unless their holder renews them,
// with fencing tokens. Downing, singletons and sharding can use leases to exclude a second owner.
//
// # Guarantees
//
//   - Of all owners that use one [Store], at most one holds the lease of a name at any time: a
//     holder stops relying on the lease 10 % of the TTL before another owner can acquire the lease.
//     A process that was paused for longer finds out through [Lease.Check].
//   - Clocks don't have to agree. A holder counts from before its last renewal, and an owner that
//     wants the lease counts from when it first saw that renewal. But clocks must run at the same
//     speed, within 10 %.
//   - Every time a lease changes hands its [Token] grows, so that the protected resource can refuse
//     earlier holders.
//   - A missing answer from the store is reported as [ErrUnknown] and never taken for
//     success.
//
// # Duties
//
//   - No two processes may ever use the same owner name, even at different times. The address of a
//     node with its incarnation is a good name.
//   - The TTL must be longer than any pause of a process, and several renewals must fit into the
//     TTL.
//   - Release a lease that is no longer needed. After a holder has died, the next owner
//     has to wait for a whole TTL.
//
// # Tour
//
// [New] creates a [Lease] on a [Store]: [NewMemory] for tests and single processes, [NewFiles] for
// processes that share a disk. Packages kubernetes, etcdv3, etcd and persistence/postgres have
// stores for nodes on several machines, and persistence/sqlite has one in a journal's file.
// A custom store implements the two methods of Store, and
// should pass the tests in package leasetest. [WithTTL] and [Watched] decide how soon the leases of
// a dead holder become free.
package lease

// Reading order: store.go, lease.go, renew.go, limit.go, inspect.go, preset.go, running.go, memory.go, file.go.
