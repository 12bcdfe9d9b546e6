// Package postgres implements a journal, a snapshot store and a lease store on PostgreSQL, for
// clusters whose nodes share no storage other than the database.
//
// # Usage
//
// [Open] returns a [Store], which implements persistence.Journal and persistence.SnapshotStore.
// [Store.Leases] returns a store for package cluster/lease. Use [OpenConfig] to supply your own pgx
// configuration, and [Driver] to limit the number of connections of a whole node.
//
// The store batches waiting writes into one transaction (group commit), so a hundred actors that
// append at the same time share one round trip and one disk sync. While the entities that start are
// all new, the claims of their ids share that round trip too. Other writes need two round trips. The
// transaction that claims the ids of recovering entities also prefetches their newest snapshots and,
// if there are few, the events after them.
//
// The main tables are head (one row for each persistence id), event, snapshot, lease and writer;
// the scripts in migrations/ describe them. projection.SQLOffsets stores offsets in the table
// projection, and reminder.SQL stores reminders in the table reminder.
//
// # Guarantees
//
// A write that returned nil is committed. Its durability depends on the server's settings fsync,
// synchronous_standby_names and synchronous_commit. If synchronous_commit is off, the store turns
// it on for its own writes. Sequence numbers and epochs are checked in the transaction that writes,
// so the checks hold across all processes. Every event and snapshot has a checksum, which is
// verified on each read.
//
// If the server doesn't answer a commit, the store checks whether the events were stored before it
// writes them again. The write fails with persistence.ErrInDoubt only if the store can't find out
// within [Config.Timeout]. During an outage, calls return errors that suggest a remedy, and
// [Store.Err] reports that writes fail. Once the server works again, the next call succeeds without
// a restart.
//
// With synchronous replication, a write returns nil only after it has reached the standby, even if
// the server's wait for the standby was interrupted. Without synchronous replication, a failover
// loses the writes that hadn't reached the standby. The store replaces connections that a
// switchover has made read-only. The locks of a process that vanishes are released after about
// [Config.Timeout]. See docs/operate/databases.md for runbooks.
//
// When the server reaches its connection limit, the application's *sql.DB from [Driver.OpenDB]
// closes connections so that the store and the pool of [Driver.OpenRuntimeDB] can connect. No query
// or transaction is interrupted for that purpose.
//
// # Duties
//
// PostgreSQL 13 or newer is required. The database user must be allowed to create a schema;
// otherwise see [Config.ManualMigration]. Close the store after the actors that use it have
// stopped. Connection poolers work in transaction mode, but not in statement mode.
//
// # Blocked connections
//
// PostgreSQL's timeout for idle transactions doesn't apply if a node goes silent halfway through
// sending events to the server. In that case, another node terminates the silent node's database
// session, to release its locks. This works only if both nodes connect as the same database user.
// Behind a connection pooler, they also need the same application_name.
//
// If no connection becomes free for a lease operation within about half a second, it interrupts the
// newest read, which the store then repeats. Writes are never interrupted. With only one connection
// for reads, a read that takes more than about 1.5 s may therefore be interrupted until it times
// out, and while commits wait for a standby, reads queue behind the update of a lease.
package postgres

// Design
//
// Many processes write to one journal, and each write must be checked against the head of its
// persistence id. The store aims to do that in few round trips, and without letting a frozen
// process or a locked id delay the others.
//
// Writes. Store puts each write into a queue that is chosen by persistence id. A writer collects a
// batch and commits it; the scheduler decides whether one writer serves all queues or each queue
// has its own. The general path (transaction.go) locks and reads the heads in one round trip, and
// writes and commits in a second. Afterwards the writer caches the heads, so its next appends can
// use the fast path (append.go), which needs one round trip and reads no head. The writer can't know
// whether an id is new before it looks. If the recent ones all were, it adds claims to the fast path
// (claim.go), and falls back to the general path for each id that turns out to exist.
//
// A writer is a single goroutine, so it should do little for each write. Submit computes checksums
// and encodes tags before it queues a write. On a large machine, other goroutines answer the callers
// of a large batch (answer.go), and large batches make the scheduler use all writers (load.go).
//
// A writer's cache is valid only while the writer has a row in the writer table. Each head names
// the writer that changed it last. Any other writer deletes that writer's row before it relies on
// the head (takeover.go). A write whose head is locked is postponed and retried (postponed.go).
// After a commit with an unknown outcome, the writer looks for the events before it repeats them
// (resolve.go).
//
// Reads by offset. An event's position is its transaction's id plus a shift. Transactions can
// commit out of order, so readers stop at the horizon, the position of the oldest transaction that
// may still commit events (query.go). To be recognised, such a transaction must lock the event
// table before it is assigned its id. After a restart, failover or restore, the first write begins
// a new era: it raises the shift, so that the positions of lost events are not reused (history.go).
//
// Connections. Reads, writes, the runtime's tables and the application each have their own
// connPool. When the server reaches its connection limit, the node's poolGroup shrinks some pools
// so that the more important ones can connect. Everything except LISTEN must also work through a
// pooler in transaction mode, so settings are local to a transaction, and prepared statements have
// a fallback. Leases have no pool. They take the first free connection of the writers or the
// readers, and interrupt a read if both stay blocked (lease.go, readgate.go).
//
// Locks. Each writer is used by one goroutine, and has no mutex. The exception is that the shared
// writer collects requests from the other writers' queues, under the scheduler's mutex. scheduler,
// connPool, poolGroup, readGate and health each guard their own state with a mutex that is never
// held during a round trip. In the database, heads are locked in the order of their ids. A change
// of the journal's owner or era locks the whole head table, or the table journal during a VACUUM,
// and deletes the rows of all writers.
//
// Dead rows. While a backup's snapshot is open, the server keeps deleted rows, and an index scan
// visits them all. So a statement that runs repeatedly must bound its range at the end where rows
// are deleted.
//
// Start reading with store.go, then writer.go and transaction.go.
