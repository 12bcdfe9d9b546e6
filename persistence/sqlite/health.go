package sqlite

import (
	"context"
	"sync/atomic"
	"time"

	lib "modernc.org/sqlite/lib"

	"github.com/troupe-go/troupe/persistence"
)

// probeEvery is how often a failing store attempts a test write. Only a successful test write makes
// the store healthy again, so its health doesn't flap faster than this when only some writes fail.
const probeEvery = time.Second

// probeBytes is the size of a test write. It is large enough to fail on a disk that has only a few
// free sectors.
const probeBytes = 64 << 10

// health records whether writes work, judging by the latest attempts.
type health struct {
	lastError atomic.Pointer[error] // most recent write failure; nil while the store is healthy
	onChange  func(err error)       // Config.OnChange callback; may be nil
}

func (h *health) err() error {
	if err := h.lastError.Load(); err != nil {
		return *err
	}
	return nil
}

// failed marks the store as failing with err, unless err concerns only one write. Only the writer's
// goroutine may call failed and recovered.
func (h *health) failed(err error) {
	if !affectsStore(err) {
		return
	}
	if h.lastError.Swap(&err) == nil && h.onChange != nil {
		h.onChange(err)
	}
}

// recovered marks the store as healthy after a successful test write.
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

// probe makes a test write to a failing store. It marks the store as healthy if the write succeeds,
// and otherwise records the error. The data is random because SQLite doesn't write data that hasn't
// changed.
func (w *writer) probe() {
	release := w.lockQueue.take(context.Background(), w.cfg)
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

// Err returns the error that currently prevents writes, or nil. It doesn't block, and is meant for
// readiness checks. It checks that the file is still at its path, and otherwise reflects recent
// writes. After a failure, the store attempts a test write every second until one succeeds.
func (s *Store) Err() error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := s.files.check(); err != nil {
		return at(s.path, err)
	}
	return s.writer.health.err()
}
