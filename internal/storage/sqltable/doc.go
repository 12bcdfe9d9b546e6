// Package sqltable creates and writes tables for stores that use database/sql with either
// PostgreSQL or SQLite, such as those of reminders and projection offsets. A [Table] locates or
// creates a table on first use, and a [Writer] runs the writes. A [Dialect] recognises other
// databases, to which these statements must not be sent.
//
// # Guarantees
//
// In PostgreSQL, the following holds for every write through a [Writer]:
//
//   - A write that returned nil is on disk, even if synchronous_commit is off.
//   - The server aborts a transaction whose client has vanished, which releases its locks.
//   - With synchronous replication, a write that returned nil has reached the standbys, even if the
//     commit's wait for them was cancelled. There is one exception. If the user lacks the role
//     pg_read_all_stats, the Writer can't see the standbys' progress, and waits for a second commit
//     instead. The guarantee doesn't hold if that wait is also cancelled while the standby is still
//     connected.
//   - Replication is confirmed only by the server that committed the write, even if a pooler moves
//     the connection to another server.
//   - Connections that a switchover has made read-only are replaced.
//   - The database's default isolation level doesn't matter.
package sqltable

// Design
//
// The package sees only a *sql.DB, so it can't use the features of a particular driver. It detects
// the kind of database with a query, and applies PostgreSQL's settings separately in each
// transaction. database/sql hides the server's warning that a wait for a standby was cancelled, so
// a Writer checks pg_stat_replication after each replicated commit. There are no locks: Table and
// Writer cache their findings in atomics, and concurrent first calls just repeat the work. Table
// and Writer are tested by the stores' conformance tests and by the tests of persistence/postgres.
//
// Start reading with writer.go, then standby.go.
