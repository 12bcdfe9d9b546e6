package sqlite

import (
	"context"
	"sync/atomic"
	"time"

	lib "modernc.org/sqlite/lib"

	"github.com/troupe-go/troupe/persistence"
)

// probeEvery is how often a store that has failed retries a write. It also limits how often
// the store's health changes: if some writes fail, one that succeeds proves nothing.
const probeEvery = time.Second

// probeBytes is the size of a probe: large enough that a few free sectors don't pass for
// free space.
const probeBytes = 64 << 10

// health records whether writes work, judging by the latest attempts.
type health struct {
	lastError atomic.Pointer[error] // nil: none
	onChange  func(err error)       // may be nil
}

func (h *health) err() error {
	if err := h.lastError.Load(); err != nil {
		return *err
	}
	return nil
}

// failed records an error of a write, unless the write itself was at fault. Only the writer
// calls failed and works.
func (h *health) failed(err error) {
	if !affectsStore(err) {
		return
	}
	if h.lastError.Swap(&err) == nil && h.onChange != nil {
		h.onChange(err)
	}
}

// recovered records that a probe was written.
func (h *health) recovered() {
	if h.lastError.Swap(nil) != nil && h.onChange != nil {
		h.onChange(nil)
	}
}

// affectsStore reports whether err concerns the whole store, not just one write.
func affectsStore(err error) bool {
	switch code(err) {
	case lib.SQLITE_TOOBIG, lib.SQLITE_CONSTRAINT, lib.SQLITE_MISMATCH, lib.SQLITE_RANGE:
		return false
	}
	return !refused(err) || persistence.IsOwned(err)
}

// probe writes random data to find out whether the cause of a failure is gone. It is random
// because SQLite doesn't write data that hasn't changed.
func (w *writer) probe() {
	release := w.turn.take(context.Background(), w.cfg)
	defer release()
	err := w.beginChecked(nil)
	if err == nil {
		_, err = w.tx.conn.ExecContext(context.Background(), "UPDATE journal SET filler = randomblob(?)", probeBytes)
		if err != nil {
			w.rollback(err)
		} else {
			err = w.commitChecked()
		}
	}
	if err != nil {
		w.health.failed(explain(w.path, err))
		return
	}
	w.health.recovered()
}

// Err returns why the store can't be written to, or nil; use it in readiness checks. It
// checks that the file is still at its path; apart from that it reflects the last attempt
// to write. A store that has failed retries every second. Err doesn't block.
func (s *Store) Err() error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := s.files.check(); err != nil {
		return at(s.path, err)
	}
	return s.writer.health.err()
}
