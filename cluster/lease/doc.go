// Package lease provides distributed leases: locks that expire unless their holder renews them,
// with fencing tokens. Downing, singletons and sharding can use leases to exclude a second owner.
//
// An owner is a named party, usually a node, that competes for a lease. The holder is the owner
// that currently has the lease. Each owner calls [New] to create a [Lease] on a shared [Store], and
// then calls [Lease.Acquire]. [WithTTL] and [Watched] control how soon the leases of a dead holder
// become free.
//
// Use [NewMemory] as the store for tests and single processes, and [NewFiles] for processes that
// share a disk. Packages kubernetes, etcdv3, etcd and persistence/postgres provide stores for nodes
// on several machines, and persistence/sqlite stores leases in a journal's file. A custom store
// implements the two methods of Store, and should pass the tests in package leasetest.
//
// # Guarantees
//
//   - Of all owners that use one [Store], at most one holds a given lease at any time. A holder
//     stops relying on the lease 10 % of the TTL before another owner can acquire it. A process
//     that was paused for longer detects the loss through [Lease.Check].
//   - Clocks don't have to agree. The holder measures the TTL from just before its last renewal,
//     and a waiting owner measures it from when it first saw that renewal. But clocks must run at
//     the same speed, within 10 %.
//   - Each new holder receives a larger [Token], so that the protected resource can refuse earlier
//     holders.
//   - A missing answer from the store is reported as [ErrUnknown] and never treated as success.
//
// # Duties
//
//   - No two processes may ever use the same owner name, even at different times. The address of a
//     node with its incarnation is a good name.
//   - The TTL must be longer than any pause of a process, and several renewals must fit into the
//     TTL.
//   - Release a lease that is no longer needed. After a holder has died, the next owner has to wait
//     for a whole TTL.
package lease

// # Design
//
// A Store offers only a read and a compare-and-swap of a versioned Record. Expiry is implemented in
// Lease, so it works alike on every store. Records contain no timestamps. The holder renews a lease
// by incrementing the record's version. Another owner may take the lease over once it has seen the
// record unchanged for a whole TTL on its own clock, or knows that the holder's process has exited.
// Only an acquisition increments the token. A release clears the owner but keeps the record, so
// tokens never restart.
//
// Lease.mu guards the local state and is never held during a call of the store, so Check doesn't
// wait for I/O. The latch Lease.busy serialises whole acquisitions, renewals and releases. Two
// timers run while the lease is held: one starts the next renewal, and the other reports the loss
// of the lease if no renewal succeeds in time. Check compares the clock with the expiry time
// itself, so its answer is correct even if a timer fires late.
//
// Start reading with store.go, then lease.go and renew.go.
