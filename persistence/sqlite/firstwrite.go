package sqlite

import (
	"context"
	"database/sql/driver"
	"sync"
	"sync/atomic"
	"time"

	modernc "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"
)

// noteRetry is how long commits leave the journal alone after it couldn't be told of a write.
const noteRetry = 30 * time.Second

// firstWrite is the connector of a companion. It notes in the journal that the companion has data, just before
// the first row is committed, so that every later copy of the journal misses the file. Rows that no hook sees,
// such as those of other programs, are noted when the pool is opened or closed.
type firstWrite struct {
	driver.Connector
	journal journalFile
	file    companion
	id      string // of the journal

	labelled atomic.Bool // the file names the journal
	noted    atomic.Bool

	mu     sync.Mutex
	failed time.Time // the last attempt to note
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
		if stores {
			w.note()
		}
		return 0
	})
	return conn, nil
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

// note tells the journal that the companion has data. A failure doesn't fail the application's commit: the data
// is safe, and a later commit, or closing or opening the file, tries again.
func (w *firstWrite) note() {
	if w.noted.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.noted.Load() || time.Since(w.failed) < noteRetry {
		return
	}
	err := w.journal.updateRecord(func(r *record) error {
		if r.id != w.id { // the journal was replaced, which the store reports
			return nil
		}
		r.expected |= w.file.bit
		if w.labelled.Load() {
			r.stored |= w.file.bit
		}
		return nil
	})
	if err != nil {
		w.failed = time.Now()
	}
	w.noted.Store(err == nil)
}

// Close is called when the pool is closed.
func (w *firstWrite) Close() error {
	if w.noted.Load() {
		return nil
	}
	w.mu.Lock()
	w.failed = time.Time{}
	w.mu.Unlock()
	f, err := w.journal.inspect(w.file, w.id)
	if err == nil && f.stored && !f.foreign(w.id) { // opening the file reports an error
		w.note()
	}
	return nil
}
