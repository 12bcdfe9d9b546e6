package postgres

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
	"github.com/troupe-go/troupe/persistence/internal/notify"
)

type request = groupcommit.Request[*write]

// writer commits the writes for its share of the persistence ids. It batches the waiting writes
// into one transaction, so that a hundred actors share the round trips and one disk sync. After the
// commit, each write receives its own result.
type writer struct {
	cfg      Config
	metadata metadata // journal metadata from Open, with the last seen server start time
	pool     *connPool
	readers  *connPool // readers' pool, which the writer resets after a failover
	health   *health

	committed *notify.List
	queue     *groupcommit.Queue[*write]
	collected []*request  // reusable slice for the batch collected from the queue
	postponed []postponed // requests to retry because their persistence ids were busy
	// reused holds reusable parameter buffers for appendSQL, the statement that appends events in a
	// single round trip.
	reused call
	// scratch is a reusable network buffer for appendSQL, the statement that appends events in a
	// single round trip.
	scratch scratchBuffer

	largeMachine bool           // whether GOMAXPROCS was at least manyProcessors when the store was opened
	answering    sync.WaitGroup // goroutines that are answering the last batch; see [writer.acknowledge]

	cache headCache   // heads of the ids that the writer can append to without a read
	rowID pgtype.UUID // id of the writer's row in the writer table; null if it has none
	// newBatches counts the latest consecutive batches whose claims were all for new ids, up to
	// minNewBatches. Batches that claim no unknown id are ignored.
	newBatches int
}

func (s *Store) newWriter() *writer {
	return &writer{
		cfg: s.cfg, metadata: s.metadata, pool: s.writing, readers: s.readers, health: s.health, committed: &s.committed,
		queue: groupcommit.New[*write](s.cfg.queueMax()), largeMachine: runtime.GOMAXPROCS(0) >= manyProcessors,
	}
}

// process writes batch and answers its requests, except those that it postpones because their heads
// are locked.
func (w *writer) process(batch []*request) {
	deadline := time.Now().Add(w.cfg.timeout())
	if left := w.append(batch, deadline); len(left) > 0 {
		w.transact(left, deadline)
	}
}

// transact writes batch in a transaction that locks and checks the heads. It postpones requests
// whose heads are locked by others.
func (w *writer) transact(batch []*request, deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	tx, release, err := w.begin(ctx, batch)
	if err != nil {
		w.answer(batch, explain(mapDeadline(err)))
		return
	}
	live := make([]*request, 0, len(batch))
	for _, r := range batch {
		switch {
		case tx.heads[r.Write.id].locked:
			w.postponed = append(w.postponed, postponed{r, deadline})
		case r.Take():
			live = append(live, r)
		}
	}
	err = w.applyAndCommit(ctx, tx, live)
	// Release the connection first, because resolve acquires one, and the pool may have no other.
	release()
	if err != nil {
		w.resolve(live, unanswered(err), err, deadline)
	}
}

// answer returns err to each caller in batch that is still waiting, and records err in the store's
// health.
func (w *writer) answer(batch []*request, err error) {
	w.noteFailure(batch, err)
	for _, r := range batch {
		if r.Take() {
			r.Answer(err)
		}
	}
}

// noteFailure records in the store's health that batch has failed with err, unless the batch only
// records the fields of stored types. Every host tries that at its start, even in a program whose user
// may only read, and such a program would otherwise never become ready.
func (w *writer) noteFailure(batch []*request, err error) {
	isRequired := func(r *request) bool { return !strings.HasPrefix(r.Write.id, journals.FieldsPrefix) }
	if len(batch) == 0 || slices.ContainsFunc(batch, isRequired) {
		w.health.failed(err)
	}
}

// begin starts a transaction and locks the heads of the ids in batch, retrying if a connection is
// dead or read-only. release returns the connection to the pool.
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
		// The server may have terminated just this session, so don't count the attempt.
		if code(err) == adminShutdown {
			left++
		}
		if code(err) == readOnlyTransaction && left > 0 { // a switchover: new connections find the new primary
			w.pool.Reset()
			w.readers.Reset()
			left = 1
			continue
		}
		if err == nil || left == 0 || !unanswered(err) && !isPreparedMismatch(err) || explained(err) {
			return tx, release, err
		}
	}
}

func (w *writer) beginOnce(ctx context.Context, ids []string) (*transaction, func(), error) {
	conn, err := acquire(ctx, w.pool, w.cfg)
	if err != nil {
		return nil, nil, err
	}
	tx, err := w.open(ctx, conn.Conn(), ids)
	if err == nil && !tx.metadata.started.Equal(w.metadata.started) {
		// This is the first write, or the server has restarted, perhaps with another copy of the
		// data, or another server has taken its place. The readers must not stay connected to the
		// former server.
		tx.rollback()
		if !w.metadata.started.IsZero() {
			w.readers.Reset()
		}
		if err = beginEra(ctx, conn.Conn(), w.cfg); err == nil {
			_, err = checkOwner(ctx, conn.Conn(), w.cfg)
		}
		if err == nil {
			w.metadata.started = tx.metadata.started
			w.resetHeadCache()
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

// applyAndCommit applies each request to its head, commits, and answers all requests. If it
// returns an error, it has answered none.
func (w *writer) applyAndCommit(ctx context.Context, tx *transaction, live []*request) error {
	refusals := make([]error, len(live))
	writes := make([]*write, 0, len(live))
	for i, r := range live {
		refusals[i] = tx.apply(r.Write)
		if refusals[i] == nil {
			writes = append(writes, r.Write)
		}
	}
	if err := tx.commit(ctx, writes); err != nil {
		if !unanswered(err) {
			tx.rollback()
		}
		return err
	}
	w.countNewBatch(tx, live)
	w.cache.learn(tx)
	w.answering.Wait() // earlier appends of the same ids are answered first
	for i, r := range live {
		r.Answer(refusals[i])
	}
	if slices.ContainsFunc(writes, func(w *write) bool { return len(w.events) > 0 }) {
		w.committed.Tell()
	}
	return nil
}
