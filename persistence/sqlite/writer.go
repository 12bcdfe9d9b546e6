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

// writer is the goroutine that carries out all writes of a store. It takes all waiting
// writes into one transaction, so that a hundred actors share one disk sync. After the
// commit it answers each write separately.
type writer struct {
	path   string
	cfg    Config
	db     *sql.DB
	id     string // the journal's id
	files  fileSet
	queue  *groupcommit.Queue[func(tx *transaction) error]
	tx     *transaction // nil: no usable connection
	health health
	turn   turn

	committed notify.List
}

type request = groupcommit.Request[func(tx *transaction) error]

func startWriter(path string, cfg Config, db *sql.DB, id string, place fileSet) *writer {
	w := &writer{
		path: path, cfg: cfg, db: db, id: id, files: place,
		queue:  groupcommit.New[func(tx *transaction) error](cfg.queueMax()),
		health: health{onChange: cfg.OnChange},
		turn:   newTurn(),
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
	release := w.turn.take(context.Background(), w.cfg)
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
	live := batch[:0:0]
	for _, r := range batch {
		if r.Take() {
			live = append(live, r)
		}
	}
	results, err := w.applyAll(live)
	if err != nil {
		// A request in the batch, or the disk, made a statement fail. Nothing was written.
		// Written one by one, each request gets its own result.
		w.rollback(err)
		w.writeEach(live, err)
		return
	}
	w.commit(live, results)
}

// lock begins the transaction. If another process has the lock, it waits while any caller
// of the batch still does, for BusyTimeout at most.
func (w *writer) lock(batch []*request) error {
	return w.beginChecked(func() bool { return slices.ContainsFunc(batch, (*request).Wanted) })
}

// beginChecked begins a transaction on the file that was opened, if the file still has the same
// owner. If another process has the lock, it waits while wanted returns true, for
// BusyTimeout at most. wanted may be nil.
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

// applyAll carries out every request. A refusal by the rules of the journal is a result;
// any other error ends it, and the transaction must be rolled back.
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

// writeSingly writes one request in its own transaction. It either answers the request, or
// returns the error for the answer.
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
