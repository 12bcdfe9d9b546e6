package persistence

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// recoveryTask takes a recovery from the wait for its permit to its result, on one goroutine.
//
// Either that goroutine or an expired limit calls finish, never both. Once the limit has expired, the goroutine
// is abandoned: it may still be in a call of the store, but changes no field of the task.
type recoveryTask struct {
	store *storage
	ctx   context.Context
	done  func(*recovered, error)
	began time.Time

	permits      *Permits
	shared       *sharedPermits // nil with Config.Permits; an actor with events takes a second permit before it reads
	holdsReading bool

	limit    *idleTimeout // of the latest step
	prefetch prefetch.Request
}

// beginRecovery waits for a permit and then recovers on a goroutine of the executor. It is work
// for actor.AwaitCall. With an error, the result may be nil.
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

// start begins a recovery that has its permit.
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

// growStack makes a new goroutine outgrow the smallest stack while it has few frames. Every call of a store needs a larger
// stack, and the cost of growing rises with each frame. The parameter and the result keep the compiler from removing the array.
// The call alone grows the stack, so the index 0 spares the time to clear the array.
//
//go:noinline
func growStack(index uint8) byte {
	if index == 0 {
		return 0
	}
	var frame [2 << 10]byte
	return frame[index]
}

// recover rebuilds the state: it shuts out older owners, loads the newest intact snapshot and replays the events after it.
func (t *recoveryTask) recover() (*recovered, error) {
	if err := t.beginStep(); err != nil {
		return nil, err
	}
	highest, err := t.store.claim(t.limit)
	if err != nil {
		return nil, err
	}
	if t.shared != nil && highest > 0 {
		if abandoned := t.limit.end(); abandoned {
			return nil, errSilent
		}
		t.awaitReadingPermit()
		if err := t.beginStep(); err != nil {
			return nil, err
		}
	}
	return t.store.rebuild(t.limit, highest)
}

// beginStep starts the recovery's timeout, towards which the wait for a permit doesn't count. It returns an error
// if the actor has stopped during that wait.
func (t *recoveryTask) beginStep() error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	t.limit = newIdleTimeout(t.ctx, &t.store.counts.deadlines, t.store.cfg.recoveryTimeout(), func(err error) { t.finish(nil, err) })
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

// finish returns the permits, and passes the result on. It doesn't block.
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

// claim shuts out older owners if the actor will write, and returns the last event to recover.
func (s *storage) claim(l *idleTimeout) (highest uint64, err error) {
	if s.readOnly() {
		return s.cfg.RecoverTo, nil
	}
	defer l.progress()
	return s.cfg.Journal.Claim(l, s.cfg.ID, s.cfg.Epoch)
}

// rebuild reads the state after the event highest, and completes an erasure.
func (s *storage) rebuild(l *idleTimeout, highest uint64) (*recovered, error) {
	r := newRecovery(s, l, highest)
	err := r.restore()
	if err != nil {
		return &r.recovered, err
	}
	if r.positions.hasSent() {
		s.becomeSender() // before the first deletion
	}
	return &r.recovered, r.completeErasure()
}
