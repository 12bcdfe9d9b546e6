// Package sqlite implements a journal and a snapshot store in one SQLite file. The package is pure
// Go, and needs no C compiler and no shared library.
//
// # Usage
//
// [Open] returns a [Store], which implements persistence.Journal and persistence.SnapshotStore. One
// goroutine batches the waiting writes of all callers into one transaction (group commit), so a
// hundred actors that write at the same time share one disk sync. Reads use a pool of connections
// and never wait for writers.
//
// The main tables are head (one row for each persistence id), event and snapshot; the scripts in
// migrations/ describe them. The table journal holds the file's random id and its owner, layout
// describes the database files that a [Driver] keeps next to the journal, secondary lists the other
// journals to include in backups, and lease holds the records of [Store.Leases]. [Open] applies
// schema changes. Earlier releases keep working with the file until [Store.Finalize] is called.
//
// # Guarantees
//
// A write that returned nil survives a kill -9, a crash of the operating system and a loss of
// power; [ProcessCrash] trades the latter two for speed. Sequence numbers and epochs are checked in
// the transaction that writes, so the checks hold across all processes that have the file open.
// Every event and snapshot has a checksum, which is verified on each read.
//
// On a full disk, a locked file or an I/O error, the affected calls return errors. Once the cause
// is gone, the next call succeeds without a restart. [Store.Err] reports whether writes work; a
// failing store attempts test writes until one succeeds. If a commit fails, or a call's context is
// done during its commit, the error wraps persistence.ErrInDoubt. A process that is frozen in the
// middle of a transaction blocks all other writers until it continues or exits; on Linux, their
// errors name that process.
//
// Deleted events and snapshots are overwritten, but SQLite can leave copies of rows that it has
// moved within the file. Only VACUUM erases them for certain, and the store never runs it.
//
// If the file, or its -wal or -shm file, is removed, moved or replaced, or the file shrinks, the
// store fails, so that it never acknowledges writes that would be lost. If a database file is
// missing or empty while its -wal file has contents, nothing in this package opens it, because
// SQLite would delete that log. A file with an owner ([Config.Owner]) can't be opened by other
// owners, and its owner changes only through [Config.TakeOverFrom].
//
// A [Driver] keeps further database files next to the journal, and records the journal's id in
// each. It returns an error if one of them contains data of another journal, or is missing although
// data was stored in it. It recreates a missing file that never held data. An existing installation
// keeps its tables in the same files; see [Driver.OpenRuntimeDB].
//
// # Duties
//
// Keep the file on a local disk: network volumes don't provide the locks and shared memory that the
// write-ahead log needs. Back up with [Driver.Backup], or copy all files together with their -wal
// files while no process has them open. Vacuum the file, or restore a backup, only while no process
// has the file open. Never truncate or overwrite the -wal file: the store doesn't notice that, and
// the database becomes corrupt.
//
// Close the store after the actors that use it have stopped. A new file is accessible only to the
// user who runs the program. To share it among users, first create an empty file with the mode you
// want.
package sqlite

// Design
//
// SQLite allows one writer at a time, and a durable commit costs a disk sync. Store therefore
// queues each write as a function, and a single writer goroutine runs a batch of them in one
// transaction. A write that is rejected, for example as fenced, must change nothing, because the
// rest of its batch still commits. After any other error the batch is rolled back, and each write
// is retried alone. The type transaction buffers rows for multi-row inserts, and caches heads until
// another connection commits.
//
// Because commits are serial, event positions are in commit order. Each writing connection starts a
// new era, a range of positions derived from the clock, so that a restored file doesn't reuse the
// positions of lost events (history.go). The writer checks before and after each commit that the
// files are still at their paths (files.go). Open connections with openDB or newConnector, never
// with sql.Open: they protect a log whose database has been moved away (orphan.go).
//
// Companion files. The application's tables are in a separate file, so that its transactions can't
// block the journal. Some installations have a third file for reminders and projection offsets. A
// partial restore could mix up or lose these companions. To detect that, each has a label, a table
// with the journal's id, and the journal records which companions hold data. contents.go inspects a
// companion, layout.go compares the result with the journal's record, and firstwrite.go updates the
// label and the record when the application first writes.
//
// Backups. Driver.Backup takes the write locks of all journals of a service, starts a read
// transaction on every file, releases the locks, and then copies the files (backup_set.go).
//
// Locks. Only SQLite's file locks protect the data. SQLite doesn't queue waiting writers, so
// processes poll for the write lock, and writers within a process line up in a lockQueue. Never
// open a database file that is in use, or its -shm file, except through SQLite: closing the
// descriptor would release all POSIX locks that the process holds on that file.
//
// Start reading with store.go, then writer.go and transaction.go.
