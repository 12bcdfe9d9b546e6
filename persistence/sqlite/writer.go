package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
	"github.com/troupe-go/troupe/persistence/internal/notify"
)

// writer is the goroutine that performs all writes of a store. It batches the waiting writes into
// one transaction, so that a hundred actors share one disk sync. After the commit, each write
// receives its own result.
type writer struct {
	path      string
	cfg       Config
	db        *sql.DB
	id        string // the journal's id
	files     fileSet
	queue     *groupcommit.Queue[func(tx *transaction) error]
	tx        *transaction // the writing connection; nil if a new one must be opened
	health    health
	lockQueue lockQueue

	committed notify.List
}

type request = groupcommit.Request[func(tx *transaction) error]

func startWriter(path string, cfg Config, db *sql.DB, id string, place fileSet) *writer {
	w := &writer{
		path: path, cfg: cfg, db: db, id: id, files: place,
		queue:     groupcommit.New[func(tx *transaction) error](cfg.queueMax()),
		health:    health{onChange: cfg.OnChange},
		lockQueue: newLockQueue(),
	}
	go w.run()
	return w
}

func (w *writer) close() error {
	w.queue.Close()
	if w.files.check() == nil { // otherwise the log, or the file, may belong to another database
		// This fails if other connections use the file; they will then empty the log.
		_, _ = w.db.ExecContext(context.Background(), "PRAGMA wal_checkpoint(TRUNCATE)")
	}
	return w.db.Close()
}

func (w *writer) run() {
	defer w.queue.Ended()
	defer func() { w.drop() }()
	var batch []*request
	probes := time.NewTicker(probeEvery)
	probes.Stop()
	for failing := false; ; {
		if now := w.health.err() != nil; now != failing {
			failing = now
			if failing {
				probes.Reset(probeEvery)
			} else {
				probes.Stop()
			}
		}
		select {
		case <-w.queue.Ready():
			batch = w.queue.Collect(batch, w.cfg.batchMax(), maxBatchBytes)
			if len(batch) > 0 {
				w.process(batch)
			}
		case <-probes.C:
			w.probe()
		case <-w.queue.Quit():
			w.drain(batch)
			return
		}
		clear(batch)
	}
}

// drain writes the requests that were queued before the store closed. One that arrives
// later stays in the queue, and its caller sees that the writer has ended.
func (w *writer) drain(batch []*request) {
	for {
		batch = w.queue.Collect(batch, w.cfg.batchMax(), maxBatchBytes)
		if len(batch) == 0 {
			return
		}
		w.process(batch)
		clear(batch)
	}
}

// process writes a batch in one transaction and answers every request in it.
func (w *writer) process(batch []*request) {
	release := w.lockQueue.take(context.Background(), w.cfg)
	defer release()
	if err := w.lock(batch); err != nil {
		err = explain(w.path, err)
		w.health.failed(err)
		for _, r := range batch {
			if r.Take() {
				r.Answer(err)
			}
		}
		return
	}
	// Take the requests only after the lock is held. Until then, a caller can give up and be
	// certain that nothing was written.
	live := batch[:0:0]
	for _, r := range batch {
		if r.Take() {
			live = append(live, r)
		}
	}
	results, err := w.applyAll(live)
	if err != nil {
		// A statement failed because of one request or the disk. Roll back and retry each request
		// alone, so that one bad request doesn't fail the others.
		w.rollback(err)
		w.writeEach(live, err)
		return
	}
	w.commit(live, results)
}

// lock begins the write transaction for batch. If another process holds the write lock, it waits up
// to BusyTimeout, or until all callers in the batch have given up.
func (w *writer) lock(batch []*request) error {
	return w.beginChecked(func() bool { return slices.ContainsFunc(batch, (*request).Wanted) })
}

// beginChecked begins a write transaction, and verifies that the file hasn't been replaced or
// changed its owner. If another process holds the write lock, it waits up to BusyTimeout, or until
// wanted returns false. wanted may be nil.
func (w *writer) beginChecked(wanted func() bool) error {
	err := w.files.check()
	if err == nil {
		err = w.connect()
	}
	if err != nil {
		return err
	}
	if err := retryWhileBusy(w.cfg.busyTimeout(), wanted, w.tx.begin); err != nil {
		if !isBusy(err) {
			w.drop()
		}
		return lockedBy(w.path, err)
	}
	s, err := w.tx.metadata()
	if err == nil {
		err = s.check(w.id, w.cfg)
	}
	if err != nil {
		w.rollback(err)
		w.drop()
	}
	return err
}

// applyAll runs the requests in the open transaction. It returns one result for each: nil, or the
// error that rejected the request as conflicting, fenced or invalid. Any other failure is returned
// as the second value, and the caller must then roll back.
func (w *writer) applyAll(live []*request) ([]error, error) {
	results := make([]error, len(live))
	for i, r := range live {
		if err := r.Write(w.tx); refused(err) {
			results[i] = err
		} else if err != nil {
			return nil, err
		}
	}
	return results, w.tx.flush()
}

func (w *writer) writeEach(live []*request, cause error) {
	for _, r := range live {
		if len(live) > 1 {
			cause = w.writeSingly(r)
			if cause == nil {
				continue
			}
		}
		cause = explain(w.path, cause)
		w.health.failed(cause)
		r.Answer(cause)
	}
}

// writeSingly writes r in its own transaction. If it returns nil, it has answered r. Otherwise the
// caller must answer r with the error.
func (w *writer) writeSingly(r *request) error {
	if err := w.beginChecked(nil); err != nil {
		return err
	}
	results, err := w.applyAll([]*request{r})
	if err != nil {
		w.rollback(err)
		return err
	}
	w.commit([]*request{r}, results)
	return nil
}

func (w *writer) commit(live []*request, results []error) {
	err := w.commitChecked()
	if err != nil {
		err = explain(w.path, err)
		w.health.failed(err)
	}
	for i, r := range live {
		if results[i] != nil {
			r.Answer(results[i])
			continue
		}
		r.Answer(err)
	}
	if err == nil {
		w.committed.Tell()
	}
}

// commitChecked commits the transaction, and checks before and after that the files are still in
// place. If the commit itself fails, the outcome is unknown: the log may already contain
// the transaction, and a later recovery of the file may find it. The connection is then not
// used again.
func (w *writer) commitChecked() error {
	if err := w.files.check(); err != nil {
		w.rollback(err)
		return err
	}
	if err := w.tx.commit(); err != nil {
		w.rollback(err)
		w.drop()
		return fmt.Errorf("%w: the commit failed: %w", persistence.ErrInDoubt, explain(w.path, err))
	}
	if err := w.files.check(); err != nil {
		return fmt.Errorf("%w: it was committed, but %w", persistence.ErrInDoubt, err)
	}
	return nil
}

// rollback undoes the transaction. SQLite may have done so already. If the rollback fails,
// the connection is not used again.
func (w *writer) rollback(cause error) {
	if w.tx == nil {
		return
	}
	if err := w.tx.rollback(); err != nil || errors.Is(cause, driver.ErrBadConn) {
		w.drop()
	}
}

func (w *writer) connect() error {
	if w.tx != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.cfg.busyTimeout()+time.Second)
	defer cancel()
	tx, err := newTransaction(ctx, w.db)
	if err != nil {
		return err
	}
	w.tx = tx
	return nil
}

func (w *writer) drop() {
	if w.tx != nil {
		w.tx.discard()
		w.tx = nil
	}
}
