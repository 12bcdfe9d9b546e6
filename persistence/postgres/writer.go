package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
	"github.com/troupe-go/troupe/persistence/internal/notify"
)

type request = groupcommit.Request[*write]

// writer commits the writes for its share of the persistence ids. It takes all waiting
// writes into one transaction, so that a hundred actors share the round trips and one disk
// sync. After the commit it answers each write separately.
type writer struct {
	cfg      Config
	metadata metadata // the journal's record, as of the last checkOwner
	pool     *pgxpool.Pool
	readers  *pgxpool.Pool // reset when the server changes
	health   *health

	committed *notify.List
	queue     *groupcommit.Queue[*write]
	parked    []parked        // their heads are locked by other transactions
	reused    call            // parameters of the last call
	scratch   scratchBuffer   // for the messages of a call
	seen      map[string]bool // for split

	unprepared bool // the server forgets prepared statements, see execute

	claims claims      // see append
	rowID  pgtype.UUID // the writer's row in the database
}

// parked is a request that waits for a lock.
type parked struct {
	*request
	until time.Time
}

// lockRetry is how often a write to a locked head is retried.
const lockRetry = 20 * time.Millisecond

var errLocked = fmt.Errorf("%w: %s", persistence.ErrUnavailable, advice[lockNotAvailable])

func startWriter(cfg Config, known metadata, pool, readers *pgxpool.Pool, health *health, committed *notify.List) *writer {
	w := &writer{
		cfg: cfg, metadata: known, pool: pool, readers: readers, health: health, committed: committed,
		queue: groupcommit.New[*write](cfg.queueMax()), seen: map[string]bool{}, claims: newClaims(),
	}
	go w.run()
	return w
}

func (w *writer) run() {
	defer w.queue.Ended()
	retry := time.NewTicker(lockRetry)
	defer retry.Stop()
	retry.Stop()
	waiting := false
	var batch []*request
	for {
		if now := len(w.parked) > 0; now != waiting {
			if waiting = now; waiting {
				retry.Reset(lockRetry)
			} else {
				retry.Stop()
			}
		}
		select {
		case <-w.queue.Ready():
			if batch = w.queue.Collect(batch, w.cfg.batchMax(), batchBytesMax); len(batch) > 0 {
				w.process(batch)
				clear(batch)
			}
		case <-retry.C:
			w.unpark()
		case <-w.queue.Quit():
			w.drain(batch)
			return
		}
	}
}

// drain writes the requests that were queued before the store closed. One that arrives
// later stays in the queue, and its caller sees that the writer has ended.
func (w *writer) drain(batch []*request) {
	for {
		if batch = w.queue.Collect(batch, w.cfg.batchMax(), batchBytesMax); len(batch) == 0 {
			break
		}
		w.process(batch)
		clear(batch)
	}
	for len(w.parked) > 0 {
		time.Sleep(lockRetry)
		w.unpark()
	}
}

// unpark retries requests that wait for a lock, and gives up those that have waited too
// long.
func (w *writer) unpark() {
	was := w.parked
	w.parked = nil
	now := time.Now()
	var again []*request
	until := map[*request]time.Time{}
	for _, p := range was {
		switch {
		case !p.Wanted():
			p.Take() // answers a caller that is to be called back
		case now.After(p.until):
			if p.Take() {
				p.Answer(errLocked)
			}
		default:
			again = append(again, p.request)
			until[p.request] = p.until
		}
	}
	if len(again) == 0 {
		return
	}
	for len(again) > 0 {
		n := groupcommit.Fit(again, w.cfg.batchMax(), batchBytesMax)
		w.transact(again[:n], time.Now().Add(w.cfg.timeout()))
		again = again[n:]
	}
	for i, p := range w.parked {
		if t, ok := until[p.request]; ok {
			w.parked[i].until = t // keep the original deadline
		}
	}
}

// process writes a batch and answers every request in it, except for those that it parks.
func (w *writer) process(batch []*request) {
	deadline := time.Now().Add(w.cfg.timeout())
	if left := w.append(batch, deadline); len(left) > 0 {
		w.transact(left, deadline)
	}
}

// transact writes a batch in one transaction.
func (w *writer) transact(batch []*request, deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	tx, release, err := w.begin(ctx, batch)
	if err != nil {
		w.answer(batch, explain(mapDeadline(err)))
		return
	}
	var live []*request
	for _, r := range batch {
		switch {
		case tx.heads[r.Write.id].locked:
			w.parked = append(w.parked, parked{r, deadline})
		case r.Take():
			live = append(live, r)
		}
	}
	err = w.applyAndCommit(ctx, tx, live)
	release()
	if err != nil {
		w.resolve(live, unanswered(err), err, deadline)
	}
}

// answer answers those requests of a batch whose callers still wait.
func (w *writer) answer(batch []*request, err error) {
	w.health.failed(err)
	for _, r := range batch {
		if r.Take() {
			r.Answer(err)
		}
	}
}

// begin begins a transaction for a batch. release returns the connection to the pool.
func (w *writer) begin(ctx context.Context, batch []*request) (tx *transaction, release func(), err error) {
	ids := make([]string, 0, len(batch))
	for _, r := range batch {
		ids = append(ids, r.Write.id)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	// After a restart of the server every connection in the pool may be dead.
	for left := w.cfg.writers() + 1; ; left-- {
		tx, release, err = w.beginOnce(ctx, ids)
		if code(err) == adminShutdown { // somebody has closed this connection; the server may be well
			left++
		}
		if code(err) == readOnlyTransaction && left > 0 { // a switchover: new connections find the new primary
			w.pool.Reset()
			w.readers.Reset()
			left = 1
			continue
		}
		if err == nil || left == 0 || !unanswered(err) || explained(err) {
			return tx, release, err
		}
	}
}

func (w *writer) beginOnce(ctx context.Context, ids []string) (*transaction, func(), error) {
	conn, err := w.pool.Acquire(ctx)
	if err != nil {
		return nil, nil, err
	}
	tx, err := w.open(ctx, conn.Conn(), ids)
	if err == nil && !tx.metadata.started.Equal(w.metadata.started) {
		// The server has restarted, perhaps with another copy of the data, or another server has
		// taken its place. Readers must not stay with the former one.
		tx.rollback()
		w.readers.Reset()
		if _, err = checkOwner(ctx, conn.Conn(), w.cfg); err == nil {
			w.metadata.started = tx.metadata.started
			w.releaseClaims()
			tx, err = w.open(ctx, conn.Conn(), ids)
		}
	}
	if err == nil {
		err = tx.metadata.check(w.metadata.id, w.cfg)
	}
	if err != nil {
		if tx != nil && (!unanswered(err) || refused(err)) {
			tx.rollback()
		}
		conn.Release()
		return nil, nil, err
	}
	return tx, conn.Release, nil
}

// mapDeadline turns a missed deadline into persistence.ErrUnavailable. The deadline is always
// Config.Timeout: the contexts of callers aren't used here.
func mapDeadline(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: the server doesn't answer within Timeout (%s)", persistence.ErrUnavailable, err.Error())
	}
	return err
}

// applyAndCommit applies each request to its head, commits, and answers all requests. If it
// returns an error, it has answered none.
func (w *writer) applyAndCommit(ctx context.Context, tx *transaction, live []*request) error {
	refusals := make([]error, len(live))
	var writes []*write
	for i, r := range live {
		if refusals[i] = tx.apply(r.Write); refusals[i] == nil {
			writes = append(writes, r.Write)
		}
	}
	if err := tx.commit(ctx, writes); err != nil {
		if !unanswered(err) {
			tx.rollback()
		}
		return err
	}
	w.claims.learn(tx)
	for i, r := range live {
		r.Answer(refusals[i])
	}
	if slices.ContainsFunc(writes, func(w *write) bool { return len(w.events) > 0 }) {
		w.committed.Tell()
	}
	return nil
}

// resolve finishes requests whose transaction has failed. If doubt is true, they may be
// stored, so resolve looks for each before it writes it again. If not, the cause was one of
// the requests or another transaction: each request is retried alone and gets its own
// result.
func (w *writer) resolve(live []*request, doubt bool, err error, deadline time.Time) {
	if !doubt && len(live) > 1 {
		w.resolveEach(live, false, err, deadline)
		return
	}
	if !doubt && blocked(err) {
		w.park(live, deadline)
		return
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	pause := func(n int) time.Duration { return actor.Backoff{Min: lockRetry, Max: time.Second}.Delay(n, nil) }
	for n := 0; time.Now().Add(pause(n)).Before(deadline); n++ {
		var sent bool
		if live, sent, err = w.retry(ctx, live, doubt); len(live) == 0 {
			return
		}
		switch {
		case !doubt && blocked(err):
			w.park(live, deadline)
			return
		case sent && unanswered(err):
			doubt = true
		case sent && len(live) > 1:
			w.resolveEach(live, doubt, err, deadline)
			return
		case !doubt && !isTransient(err):
			w.answerTaken(live, explain(mapDeadline(err)))
			return
		}
		time.Sleep(pause(n))
	}
	if doubt {
		err = fmt.Errorf("%w: the server hasn't confirmed the commit, nor any since: %w", persistence.ErrInDoubt, mapDeadline(err))
	}
	w.answerTaken(live, explain(mapDeadline(err)))
}

// park gives back requests that were taken, of which nothing is stored, and retries them later.
func (w *writer) park(live []*request, deadline time.Time) {
	for _, r := range live {
		r.Release()
		w.parked = append(w.parked, parked{r, deadline})
	}
}

// blocked reports whether err says that another transaction keeps a row locked.
func blocked(err error) bool { return code(err) == lockNotAvailable || errors.Is(err, errLocked) }

func (w *writer) resolveEach(live []*request, doubt bool, err error, deadline time.Time) {
	for _, r := range live {
		w.resolve([]*request{r}, doubt, err, deadline)
	}
}

// retry retries requests, and returns those that remain and the reason. sent reports
// whether the transaction had been sent when it failed.
func (w *writer) retry(ctx context.Context, live []*request, doubt bool) (left []*request, sent bool, err error) {
	tx, release, err := w.begin(ctx, live)
	if refused(err) {
		if doubt {
			err = fmt.Errorf("%w: %v", persistence.ErrInDoubt, err)
		}
		w.answerTaken(live, err)
		return nil, false, nil
	}
	if err != nil {
		return live, false, err
	}
	defer release()
	for _, r := range live {
		if tx.heads[r.Write.id].locked { // perhaps by our own transaction, which the server hasn't ended yet
			tx.rollback()
			return live, false, errLocked
		}
	}
	var stored, missing []*request
	for _, r := range live {
		found := false
		if doubt {
			if found, err = tx.stored(ctx, r.Write); err != nil {
				tx.rollback()
				return live, false, err
			}
		}
		if found {
			stored = append(stored, r)
		} else {
			missing = append(missing, r)
		}
	}
	if err := w.applyAndCommit(ctx, tx, missing); err != nil {
		return live, true, err
	}
	// Only now: before this commit, the events were visible but perhaps not on the standbys.
	for _, r := range stored {
		r.Answer(nil)
	}
	if len(stored) > 0 {
		w.committed.Tell()
	}
	return nil, true, nil
}

// answerTaken answers requests that were taken.
func (w *writer) answerTaken(live []*request, err error) {
	w.health.failed(err)
	for _, r := range live {
		r.Answer(err)
	}
}

// isTransient reports whether err is due to another transaction, so that a retry helps.
func isTransient(err error) bool {
	switch code(err) {
	case serializationFailure, deadlockDetected, uniqueViolation:
		return true // uniqueViolation: another process created the head at the same moment
	}
	return false
}
