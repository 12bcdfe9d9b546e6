// Package sqltable creates and writes the tables of stores that work in PostgreSQL and SQLite alike.
//
// # Guarantees
//
// In PostgreSQL, for every write through a [Writer]:
//
//   - nil means that the write is on the disk, even if synchronous_commit is off.
//   - The server ends a transaction whose client has vanished, and so releases its locks.
//   - With synchronous replication, nil means that the standbys have the write, even if the commit's wait for
//     them was cancelled. A user without the role pg_read_all_stats can't see how far standbys are, and waits
//     for a second commit instead; if the standby is still connected and that wait is cancelled too, the
//     guarantee doesn't hold.
//   - Only the server that has committed a write confirms the write, even if a pooler moves the connection.
//   - Connections that a switchover has made read-only are replaced.
//   - The database's default isolation level doesn't matter.
//
// The conformance kits of the stores test the package, and so do the tests of persistence/postgres.
package sqltable

// Read table.go, writer.go, standby.go, failure.go.
