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
	// maxNoteWait is how long the commit of the first row waits for the journal's write lock. The holder of that lock
	// may be a backup, or the committing transaction itself.
	maxNoteWait = 500 * time.Millisecond
	// noteRetry is the pause after a failed attempt to write the label or the journal's record.
	noteRetry = time.Second
	// maxLabelWait is how long the label waits for a writer outside the pool. The application waits meanwhile.
	maxLabelWait = 50 * time.Millisecond
)

// firstWrite is the connector of a companion. It notes in the journal that the companion has data, just before
// the first row is committed, so that every later copy of the journal misses the file. A worker waits for a locked journal in
// the background, but never writes to the companion: the label follows a commit when the pool is next idle. Changes that no hook sees,
// such as those of other programs, are noted when the pool is opened or closed.
type firstWrite struct {
	driver.Connector
	journal journalFile
	file    companion
	id      string      // of the journal
	info    fs.FileInfo // of the file that has passed the check

	labelled atomic.Bool // the file names the journal
	hasData  atomic.Bool
	expected atomic.Bool // the journal knows that the file has data
	noted    atomic.Bool // the journal knows that the file has data and a label

	gate      idleGate
	labelDue  atomic.Bool // a commit may have created the first table
	labelFrom time.Time   // the end of the pause after a failure; guarded by the gate

	closing chan struct{} // ends the worker's pause
	worker  sync.WaitGroup

	mu      sync.Mutex
	due     bool // a commit has asked for catchUp
	running bool // the worker runs
	closed  bool // a transaction may outlive the pool
}

func (w *firstWrite) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := w.Connector.Connect(ctx)
	hooks, ok := conn.(modernc.HookRegisterer)
	if err != nil || !ok || w.noted.Load() {
		return conn, err
	}
	stores := false // the open transaction does; SQLite calls the hooks of a connection one at a time
	hooks.RegisterPreUpdateHook(func(change modernc.SQLitePreUpdateData) { stores = stores || storesData(change) })
	hooks.RegisterRollbackHook(func() { stores = false })
	hooks.RegisterCommitHook(func() int32 {
		w.committing(stores)
		return 0
	})
	return w.gate.track(conn), nil
}

// storesData reports whether a change leaves a row that counts for contents.stored.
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

// committing is called before each commit. A failure doesn't fail the application's commit, because the data is safe.
func (w *firstWrite) committing(stores bool) {
	if stores && !w.hasData.Swap(true) {
		_ = w.note(w.journal.waitingAtMost(maxNoteWait)) // the worker tries again
	}
	w.labelDue.Store(true)
	w.noteLater()
}

// labelWhileIdle is the write of the gate. After a failure, a later use of the pool tries again, and so does Close.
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

// noteLater has the worker call catchUp, if the journal's record is behind.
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

// work calls catchUp until no call is due, or the pool is closed.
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

// takeDue reports whether the worker continues.
func (w *firstWrite) takeDue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running, w.due = w.due && !w.closed, false
	return w.running
}

// writeLabel writes the label if it is missing, with the BusyTimeout of journal. For inUse, see label.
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

// isBehind reports whether note would tell the journal something new.
func (w *firstWrite) isBehind() bool {
	return w.hasData.Load() && !w.noted.Load() && (w.labelled.Load() || !w.expected.Load())
}

// catchUp writes the journal's record if it is behind.
func (w *firstWrite) catchUp() error {
	if !w.isBehind() || !w.isInPlace() {
		return nil
	}
	return w.note(w.journal)
}

// note tells the journal that the companion has data.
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

// Close is called when the pool is closed. It also restores a label that the application has removed with its own tables.
// It returns no error, because the next start repeats the work.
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

// mergeLog lets SQLite copy the write-ahead log into the file, as the last connection does when it closes. If two
// connections close at the same moment, neither is the last, and a copy of the file would lack its data.
func (w *firstWrite) mergeLog() {
	if !w.isInPlace() || !hasLog(w.journal.path+w.file.suffix) {
		return
	}
	db := sql.OpenDB(w.Connector)
	_, _ = hasSchema(db) // a connection opens the log at its first read
	_ = db.Close()       // after a failure, the next start merges the log
}

// isInPlace reports whether the path still leads to the file that has passed the check. The next start checks any other file.
func (w *firstWrite) isInPlace() bool {
	now, err := os.Stat(w.journal.path + w.file.suffix)
	return err == nil && os.SameFile(now, w.info)
}
