package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	modernc "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"
)

const (
	// maxNoteWait is how long the first commit of data to a companion file waits for the journal's
	// write lock, in order to record that the file has data. It is short because a backup, or the
	// committing transaction itself, may hold that lock.
	maxNoteWait = 500 * time.Millisecond
	// noteRetry is the pause after a failed attempt to store the journal's id in a companion file,
	// or to record in the journal that the file has data.
	noteRetry = time.Second
	// maxLabelWait is how long writing the journal's id to a companion file waits for a lock held
	// outside the pool. It is short because the application's pool is blocked meanwhile.
	maxLabelWait = 50 * time.Millisecond
)

// firstWrite is a connector that watches a [companion] file for its first data. Just before the
// first row is committed, it records in the journal that the file has data, so that restoring any
// later copy of the journal without the file is detected. If the journal is locked, a background
// worker retries.
//
// firstWrite also labels the file with the journal's id. It does so when the pool is next idle
// after a commit, never from the worker; see [idleGate]. Changes that bypass its hooks, such as
// those of other programs, are detected when the pool is opened or closed.
type firstWrite struct {
	driver.Connector
	journal journalFile
	file    companion
	id      string // id of the journal that the file belongs to
	// info identifies the database file that was validated at opening, so that a replacement of
	// that file can be detected.
	info fs.FileInfo

	// labelled is set if the watched database file stores the id of the journal that it belongs to.
	labelled atomic.Bool
	hasData  atomic.Bool
	// expected is set once the journal has recorded that the watched file, a separate database next
	// to the journal, has data.
	expected atomic.Bool
	// noted is true once the journal has recorded that the watched database file next to it
	// contains both data and the journal's id. Commits to that file then need no further watching.
	noted atomic.Bool

	gate idleGate
	// labelDue is set by each commit, which may have created the file's first table. The journal's
	// id should then be written to the file.
	labelDue atomic.Bool
	// labelFrom is the earliest time to retry after writing the journal's id to the file has
	// failed. It is guarded by gate.mu.
	labelFrom time.Time

	closing chan struct{} // closed by Close, to stop the background worker's retries
	worker  sync.WaitGroup

	mu sync.Mutex
	// due is set if the background worker should record in the journal that the watched database
	// file has data.
	due     bool
	running bool // the background worker's goroutine is running
	closed  bool // Close was called, so a late commit must not start a worker
}

func (w *firstWrite) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := w.Connector.Connect(ctx)
	hooks, ok := conn.(modernc.HookRegisterer)
	if err != nil || !ok || w.noted.Load() {
		return conn, err
	}
	// SQLite calls the hooks of a connection one at a time, so they need no lock.
	stores := false // whether the open transaction has stored data
	hooks.RegisterPreUpdateHook(func(change modernc.SQLitePreUpdateData) { stores = stores || storesData(change) })
	hooks.RegisterRollbackHook(func() { stores = false })
	hooks.RegisterCommitHook(func() int32 {
		w.committing(stores)
		return 0
	})
	return w.gate.track(conn), nil
}

// storesData reports whether change inserts or updates real data, as opposed to bookkeeping rows or
// the initial offset of a projection.
func storesData(change modernc.SQLitePreUpdateData) bool {
	if change.DatabaseName != "main" || change.Op == lib.SQLITE_DELETE || isBookkeeping(change.TableName) {
		return false
	}
	if change.TableName != offsetsTable {
		return true
	}
	row, zero := make([]any, 4), any(int64(0)) // name, tx, nr, paused
	err := change.New(row...)
	return err != nil || row[1] != zero || row[2] != zero || row[3] != zero
}

// committing runs before each commit to the companion file, a separate database next to the
// journal. stores is true if the transaction stored data; the first time, committing records in the
// journal that the file has data. A failure to do so doesn't abort the commit, because the data
// itself is safe.
func (w *firstWrite) committing(stores bool) {
	if stores && !w.hasData.Swap(true) {
		_ = w.note(w.journal.waitingAtMost(maxNoteWait)) // the worker tries again
	}
	w.labelDue.Store(true)
	w.noteLater()
}

// labelWhileIdle writes the journal's id to the companion file (a separate database next to the
// journal), if a commit has made that necessary. The idleGate calls it while no connection is in
// use. After a failure, a later use of the pool tries again, and so does Close.
func (w *firstWrite) labelWhileIdle() {
	if !w.labelDue.Load() || time.Now().Before(w.labelFrom) {
		return
	}
	if err := w.writeLabel(w.journal.waitingAtMost(maxLabelWait), true); err != nil {
		w.labelFrom = time.Now().Add(noteRetry)
		return
	}
	w.labelDue.Store(false)
	w.noteLater()
}

func (j journalFile) waitingAtMost(limit time.Duration) journalFile {
	j.cfg.BusyTimeout = min(j.cfg.busyTimeout(), limit)
	return j
}

// noteLater asks the background worker to record in the journal that the companion file (a separate
// database next to the journal) has data. It does nothing if that record is up to date.
func (w *firstWrite) noteLater() {
	if !w.isBehind() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = true
	if !w.running && !w.closed {
		w.running = true
		w.worker.Go(w.work)
	}
}

// work is the background worker that records in the journal that the watched database file has
// data. It retries after errors, and exits when no update is pending or the pool is closed.
func (w *firstWrite) work() {
	for w.takeDue() {
		for w.catchUp() != nil {
			select {
			case <-w.closing:
				return
			case <-time.After(noteRetry):
			}
		}
	}
}

// takeDue reports whether the background worker has been asked to update the journal's record of
// the watched database file, and clears that request. If there is no request, or the pool is
// closed, it marks the worker as stopped and returns false.
func (w *firstWrite) takeDue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running, w.due = w.due && !w.closed, false
	return w.running
}

// writeLabel stores the journal's id in the companion file (a separate database next to the
// journal), unless it is already there. It waits up to journal's BusyTimeout for the lock. If inUse
// is true, an application's file without tables is left empty; see [label].
func (w *firstWrite) writeLabel(journal journalFile, inUse bool) error {
	if w.labelled.Load() || !w.isInPlace() {
		return nil
	}
	connector, err := journal.connector(w.file)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	labelled, err := label(db, w.file, w.id, false, inUse)
	if err = errors.Join(err, db.Close()); err != nil {
		return err
	}
	w.labelled.Store(labelled)
	return nil
}

// isBehind reports whether the journal's record of the companion file (a separate database next to
// the journal) is out of date. While the file has no data, the result is false. After that, it is
// true in two cases:
//
//   - The journal hasn't recorded that the file has data.
//   - The journal's id has been written to the file, but the journal hasn't recorded that.
func (w *firstWrite) isBehind() bool {
	return w.hasData.Load() && !w.noted.Load() && (w.labelled.Load() || !w.expected.Load())
}

// catchUp records in the journal that the companion file (a separate database next to the journal)
// has data. It does nothing if that record is up to date, or if the file has been replaced or
// removed.
func (w *firstWrite) catchUp() error {
	if !w.isBehind() || !w.isInPlace() {
		return nil
	}
	return w.note(w.journal)
}

// note records in the journal that the companion file (a separate database next to the journal) has
// data, and whether that file stores the journal's id.
func (w *firstWrite) note(journal journalFile) error {
	labelled := w.labelled.Load()
	err := journal.updateRecord(func(r *record) error {
		if r.id != w.id { // the journal was replaced, which the store reports
			return nil
		}
		r.expected |= w.file.bit
		if labelled {
			r.stored |= w.file.bit
		}
		return nil
	})
	if err != nil {
		return err
	}
	w.expected.Store(true)
	if labelled {
		w.noted.Store(true)
	}
	return nil
}

// Close is called when the connection pool of the watched database file is closed. It stops the
// background worker, and records in the journal that the file has data, if it does. It also stores
// the journal's id in the file's table troupe_journal, even if the application has dropped that
// table. It ignores errors, because the next start repeats the work.
func (w *firstWrite) Close() error {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	close(w.closing)
	w.worker.Wait()
	f, err := w.journal.inspect(w.file, w.id)
	if err != nil || f.labelled && f.foreign(w.id) {
		return nil
	}
	w.labelled.Store(f.labelled)
	if f.stored {
		w.hasData.Store(true)
	}
	_ = w.writeLabel(w.journal, false)
	_ = w.catchUp()
	w.mergeLog()
	return nil
}

// mergeLog opens and closes one more connection, because SQLite checkpoints the write-ahead log
// when the last connection closes. If two connections close at the same moment, neither does so,
// and a copy of the database file alone would lack recent data.
func (w *firstWrite) mergeLog() {
	if !w.isInPlace() || !hasLog(w.journal.path+w.file.suffix) {
		return
	}
	db := sql.OpenDB(w.Connector)
	_, _ = hasSchema(db) // a connection opens the log at its first read
	_ = db.Close()       // after a failure, the next start merges the log
}

// isInPlace reports whether the path of the watched database still refers to the file that was
// validated at opening. A replacement is left for the next start to validate.
func (w *firstWrite) isInPlace() bool {
	now, err := os.Stat(w.journal.path + w.file.suffix)
	return err == nil && os.SameFile(now, w.info)
}
