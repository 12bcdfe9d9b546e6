// Package sqlite is a journal and snapshot store in one SQLite file. The package is pure Go, and
// needs no C compiler and no shared library.
//
// # Guarantees
//
// A write that returned nil survives a kill -9, a crash of the operating system and a loss of
// power; [ProcessCrash] trades the latter two for speed. Sequence numbers and fences are checked in
// the transaction that writes, so they hold across all processes that have the file open. Every
// event and snapshot has a checksum that is compared when it is read. On a full disk, a locked file
// or an I/O error, the affected calls return errors. Once the cause is gone the next call succeeds,
// without any restart. A process that is frozen in the middle of a transaction blocks all other
// writers until it continues or ends; on Linux the writers' errors name the frozen process. If a
// commit fails, or the context of a call ends during its commit, the error wraps
// persistence.ErrInDoubt. [Store.Err] says whether writes work; a store that has failed keeps
// retrying until writes work again.
//
// Deleted events and snapshots are overwritten, but SQLite can leave copies of rows that it has moved within
// the file. Only VACUUM erases for certain, and the store never runs it.
//
// If the file, or its -wal or -shm file, is removed, moved or replaced, or the file shrinks, the
// store fails, so that it never acknowledges writes that would be lost. A file with an
// owner ([Config.Owner]) can't be opened by other owners, and changes hands only through
// [Config.TakeOverFrom].
//
// The files that a [Driver] keeps beside a journal name that journal. The driver refuses a file with data of another
// journal, and the loss of a file in which something was stored. It replaces a lost file in which nothing was
// stored. An installation keeps its layout; see [Driver.OpenRuntimeDB].
//
// # Duties
//
// Keep the file on a local disk: network volumes don't provide the locks and shared memory that the
// write-ahead log needs. Back up with [Driver.Backup], or copy all files together with their
// -wal files while no process has them open. Vacuum the file, or restore a
// backup, only while no process has the file open. Never truncate or overwrite the -wal file: the store
// doesn't notice that, and the database becomes corrupt. Close the store after the actors that use it
// have stopped. The file is created for the user who runs the program; to share the file among
// users, first create an empty file with the mode you want.
//
// # Tour
//
// [Open] returns a [Store], which is a persistence.Journal and a persistence.SnapshotStore. One
// goroutine batches the waiting writes of all callers into one transaction (group commit): a
// hundred actors that write at the same time share one disk sync. Reads use a pool of connections
// and never wait for writers.
//
// The tables are head (one row for each persistence id), event and snapshot; the scripts in
// migrations/ describe them. Schema changes are numbered scripts that [Open] applies. Earlier
// releases keep working with the file until [Store.Finalize] is called. The table journal has the
// file's random id and its owner, and the table layout what the journal knows about the files beside it.
// The table secondary lists the other journals that a backup includes, and the table lease has the records of [Store.Leases].
package sqlite

// Read store.go, writer.go, transaction.go, delete.go, import.go, bulk.go, readers.go, read.go,
// query.go, history.go, row.go, open.go, migrate.go,
// files.go, owner.go, lock.go, lock_unix.go, lock_other.go, repair.go, lease.go, health.go, config.go, errors.go. For the files of a
// service: driver.go, record.go, contents.go, layout.go, companion.go, firstwrite.go, idle.go, turn.go. For backups:
// secondary.go, neighbours.go, probe.go, backup.go, backup_set.go.
