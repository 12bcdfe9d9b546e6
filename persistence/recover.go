package persistence

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// recoveryTask manages one recovery: it waits for a permit, reads the store on one goroutine, and
// reports the result.
//
// Either that goroutine or the timeout calls finish, never both. After a timeout the goroutine is
// abandoned: it may still be blocked in the store, but changes no field of the task.
type recoveryTask struct {
	store *storage
	ctx   context.Context
	done  func(*recovered, error)
	began time.Time

	permits *Permits
	shared  *sharedPermits // journal's default permits; nil if Config.Permits is set
	// holdsReading is set once the task has acquired the default permit for reading events.
	holdsReading bool

	limit    *idleTimeout // timeout of the recovery's current step (claim or read)
	prefetch prefetch.Request
}

// beginRecovery starts a recovery without blocking, as actor.AwaitCall requires. Once a permit is
// free, the recovery runs on another goroutine and passes its result to done. If there is an error,
// the result may be nil.
func (s *storage) beginRecovery(ctx context.Context, done func(*recovered, error)) {
	t := &recoveryTask{store: s, ctx: ctx, done: done, began: s.sys.Clock().Now(), permits: s.cfg.Permits}
	if t.permits == nil {
		t.shared = s.counts.permits.take(s.cfg.Journal)
		t.permits = t.shared.begin
	}
	if !s.cfg.partial() {
		t.prefetch = prefetch.Request{Snapshot: s.cfg.Snapshots != nil, LastOnly: s.durableState, WithPrevious: s.durableState}
		t.ctx = prefetch.With(ctx, &t.prefetch)
	}
	if t.permits.tryAcquire() {
		t.start()
		return
	}
	s.counts.waiting.Add(1)
	t.permits.acquire(func() {
		s.counts.waiting.Add(-1)
		t.start()
	})
}

// start runs the recovery on a new goroutine. The task must already hold one of the permits that
// limit concurrent recoveries.
func (t *recoveryTask) start() {
	t.store.counts.running.Add(1)
	t.store.sys.Executor().Go(func() {
		growStack(0)
		t.run()
	})
}

func (t *recoveryTask) run() {
	var result *recovered
	err := errGoexit
	defer func() {
		if abandoned := t.limit != nil && t.limit.end(); !abandoned {
			t.finish(result, err)
		}
	}()
	defer contain.PanicAs(&err)
	result, err = t.recover()
}

// growStack forces a new goroutine's stack to grow while it has few frames. Any call to a store
// would grow it anyway, at a cost that rises with the number of frames.
//
// Pass 0: entering the function is enough, and the early return avoids clearing the array. The
// parameter and the result only keep the compiler from removing the array.
//
//go:noinline
func growStack(index uint8) byte {
	if index == 0 {
		return 0
	}
	var frame [2 << 10]byte
	return frame[index]
}

// recover rebuilds the state: it fences the id's earlier owners, loads the newest intact snapshot
// and replays the events after it.
func (t *recoveryTask) recover() (*recovered, error) {
	if err := t.beginStep(); err != nil {
		return nil, err
	}
	highest, err := t.store.claim(t.limit)
	if err != nil {
		return nil, err
	}
	if t.shared != nil && highest > 0 {
		// Stop the timeout while waiting for the permit. A long queue is not a failure of the
		// store.
		if abandoned := t.limit.end(); abandoned {
			return nil, errStoreTimeout
		}
		t.awaitReadingPermit()
		if err := t.beginStep(); err != nil {
			return nil, err
		}
	}
	r, err := t.store.rebuild(t.limit, highest)
	if r == nil {
		return nil, err
	}
	return &r.recovered, err
}

// beginStep starts a new recovery timeout. It is called after each wait for a permit, so that the
// wait doesn't count. It returns an error if the actor has stopped during the wait.
func (t *recoveryTask) beginStep() error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	t.limit = newIdleTimeout(t.ctx, &t.store.stripe().deadlines, t.store.cfg.recoveryTimeout(), func(err error) { t.finish(nil, err) })
	return nil
}

func (t *recoveryTask) awaitReadingPermit() {
	var granted actor.Latch
	t.shared.read.acquire(func() { granted.Open() })
	if !granted.IsOpen() {
		counts := t.store.counts
		counts.running.Add(-1)
		counts.waiting.Add(1)
		t.store.sys.Executor().Wait(&granted)
		counts.waiting.Add(-1)
		counts.running.Add(1)
	}
	t.holdsReading = true
}

// finish releases the permits, updates the statistics and calls t.done. It doesn't block.
func (t *recoveryTask) finish(result *recovered, err error) {
	counts := t.store.counts
	if t.holdsReading {
		t.shared.read.release()
	}
	if err == nil {
		counts.recoveries.Add(1)
		counts.replayed.Add(result.replayed)
		counts.recovering.Add(int64(t.store.sys.Clock().Now().Sub(t.began)))
	}
	t.permits.release()
	if t.shared != nil {
		counts.permits.giveBack(t.shared)
	}
	counts.running.Add(-1)
	t.done(result, err)
}

// claim fences the id's earlier owners, and returns the sequence number of the last event. A
// read-only actor makes no claim, and the result is its Config.RecoverTo.
func (s *storage) claim(l *idleTimeout) (highest uint64, err error) {
	if s.readOnly() {
		return s.cfg.RecoverTo, nil
	}
	defer l.progress()
	return s.cfg.Journal.Claim(l, s.cfg.ID, s.cfg.Epoch)
}

// rebuild recovers the state up to the sequence number highest, and completes any unfinished
// erasure.
func (s *storage) rebuild(l *idleTimeout, highest uint64) (*recovery, error) {
	if err := s.checkFields(l, !s.readOnly()); err != nil {
		return nil, err
	}
	r := newRecovery(s, l, highest)
	err := r.restore()
	if err != nil {
		return r, err
	}
	if r.positions.hasSent() {
		s.becomeSender() // must precede the erasure, which could delete undelivered messages
	}
	return r, r.completeErasure()
}
