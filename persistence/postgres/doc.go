// Package postgres is a journal, snapshot store and lease store on PostgreSQL, for clusters whose
// nodes share only the database.
//
// # Guarantees
//
// A write that returned nil is committed. Its durability depends on the server's settings: fsync,
// synchronous_standby_names, and synchronous_commit, which the store switches on for its writes if
// the setting is off. Sequence numbers and fences are checked in the transaction that writes, so
// they hold across all processes. If the server doesn't answer a commit, the store looks for the
// events before it writes them again; only if it can't find out within [Config.Timeout] does the
// write fail with persistence.ErrInDoubt. Every event and snapshot has a checksum that is compared
// when it is read. If the server fails, the affected calls return errors that say what to do. Once
// the server works again, the next call succeeds, without any restart. [Store.Err] says whether
// writes work.
//
// With synchronous replication, nil means that the standby has the write, even if the wait for the
// standby was interrupted. Without synchronous replication, a failover loses the writes that hadn't
// reached the standby. The store replaces connections that a switchover has made read-only. A
// process that vanishes keeps its locks for about [Config.Timeout]. docs/operate/databases.md has
// the runbooks.
//
// On a full server, the *sql.DB of [Driver.OpenDB] yields connections to the store and to the pool of
// [Driver.OpenRuntimeDB]. No query or transaction is interrupted for that purpose.
//
// # Duties
//
// PostgreSQL 13 or newer is required. The user must be allowed to create a schema; otherwise see
// [Config.ManualMigration]. Close the store after the actors that use it have stopped. Connection
// poolers work in transaction mode, but not in statement mode.
//
// # Tour
//
// [Open] returns a [Store], which is a persistence.Journal and a persistence.SnapshotStore;
// [Store.Leases] is a store for package cluster/lease. [OpenConfig] takes the program's own pgx configuration, and
// [Driver] can limit the connections of a whole node. A writer batches all waiting writes into
// one transaction (group commit): a hundred actors that append at the same time share one round
// trip and one disk sync. Other writes take two round trips. The claim that begins a recovery also
// prefetches the newest snapshot and a short history, for all waiting recoveries.
//
// The tables are head (one row for each persistence id), event, snapshot, lease and writer; the
// scripts in migrations/ describe them. projection.SQLOffsets stores offsets in the table
// projection, and reminder.SQL stores reminders in the table reminder.
package postgres

// Read store.go, connect.go, custom.go, budget.go, pool.go, pool_group.go, full.go,
// outage.go, redact.go, commit.go, maintenance.go, scheduler.go, load.go, writer.go, parked.go, resolve.go,
// append.go, claims.go, takeover.go,
// transaction.go, delete.go, import.go, row.go, binary.go, array.go, read.go, prefetch.go, query.go, prepared.go, history.go,
// hint.go, lease.go, owner.go, repair.go, migrate.go, migrate_sql.go, migrate_repair.go, migrate_older.go,
// health.go, idle.go, trim.go, certificate.go, config.go, database.go, driver.go, sqldb.go, errors.go.
