package persistence

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// A clean-up is work that follows a write, but that no reply waits for: saving a snapshot, and
// deleting old events, snapshots, states or reminders. If it were cancelled with its actor, like
// other work of actor.Go, an entity that stops after each write would never delete anything. If the
// stop waited for it, a slow store would hold up the entity's next request. So a clean-up outlives
// its actor.
//
// That is safe beside a later incarnation, because a clean-up concerns only sequence numbers that
// were already stored when it began. The one exception, a snapshot that arrives after an erasure,
// is handled by archive.removeIfUnusable.
//
// A clean-up may still be cut short: by a crash, by the limits below, or by the claim of a new
// owner. A recovery then saves the missing snapshot, and each deletion of events, snapshots or
// states covers all earlier ones. An outdated reminder is removed when it is due.

const (
	// handOffWait is how long a clean-up may delay a graceful stop of its actor, such as a hand-off.
	// It lets a healthy store finish before the next owner fences the deletion, and is far below
	// the timeout after which a hand-off is forced.
	handOffWait = 500 * time.Millisecond
	// maxOrphans limits the clean-ups of a system whose actors have stopped. Without a limit, they
	// would pile up while the store hangs.
	maxOrphans = 1024
)

// cleanUps tracks the running clean-ups of a system. It is safe for concurrent use.
type cleanUps struct {
	sys   *actor.System
	setUp sync.Once
	life  *ending.Context // context that is cancelled when the system has stopped
	// saves is cancelled shortly before a stopping system gives up its clean-ups. That ends the saves
	// of snapshots while there is still time to remove a snapshot of erased data.
	saves *ending.Context

	mu      sync.Mutex
	running int
	idle    *actor.Latch // opens when running drops to 0; nil until the system stops
	// orphans holds the clean-ups that have outlived their actors. There is at most one for each
	// key, because successive incarnations would mostly repeat each other's work.
	orphans map[cleanUpKey]*cleanUpJob
}

// cleanUpKey identifies one kind of clean-up of one persistence id.
type cleanUpKey struct {
	id string
	// reminder is the token of the first reminder that the clean-up removes, if it removes
	// individual reminders.
	reminder string
	kind     cleanUpKind
	to       uint64 // set by [storage.dropDetached], so that a slow deletion doesn't suppress the next one
}

type cleanUpKind uint8

const (
	historyCleanUp  cleanUpKind = iota // concerns snapshots, events or states
	reminderCleanUp                    // removes reminders
)

// cleanUpJob is one running clean-up, and the context of its calls to the store.
type cleanUpJob struct {
	*ending.Context
	key   cleanUpKey
	done  actor.Latch
	ended bool // whether the work has returned; guarded by cleanUps.mu
}

// cleanUp is like actor.Go, but work continues if the actor stops or restarts. In that case, the
// callback isn't called. work must limit its own calls to the store; see [timed].
func cleanUp[R any](ctx *actor.Context, s *storage, key cleanUpKey, work func(context.Context) (R, error), then func(R, error)) {
	all, incarnation := &s.counts.cleanUps, access.Turn(ctx).Incarnation()
	key.id = s.cfg.ID
	job := &cleanUpJob{Context: ending.WithValues(incarnation.Values()), key: key}
	end := all.begin(job)
	forget := incarnation.OnEnd(func(_ bool, failure error) {
		// After a failure of the store, the journal may no longer match the actor's state. It may
		// have lost events in a failover, and a snapshot of those would fail every recovery.
		if _, ofStore := errors.AsType[*Error](failure); ofStore || !all.adopt(job) {
			job.End(context.Canceled)
		}
	})
	var value R
	err := errGoexit
	s.sys.Executor().Go(func() {
		defer end()
		defer forget()
		defer contain.PanicAs(&err)
		value, err = work(job)
		// Nobody else would report the error. Being fenced is normal after a hand-off, and an
		// unusable snapshot after an erasure.
		if err != nil && job.Err() == nil && all.saves.Err() == nil && !errors.Is(err, ErrFenced) && !errors.Is(err, errUnusable) && all.isOrphan(job) {
			s.sys.Log().Warn().Str("id", key.id).Err(err).Msg("a snapshot or a deletion has failed after its actor stopped; a later one catches up")
		}
	})
	// A graceful stop waits for the first call of actor.Go, but not for the second.
	actor.Go(ctx, func(c context.Context) (bool, error) {
		return await.Within(c, s.sys, &job.done, handOffWait), nil
	}, func(done bool, _ error) {
		if done {
			then(value, err)
			return
		}
		incarnation.InBackground(func() {
			actor.Go(ctx, func(c context.Context) (bool, error) { return true, s.sys.Wait(c, &job.done) }, func(bool, error) { then(value, err) })
		})
	})
}

// dropDetached deletes the outdated states up to the sequence number to, in a clean-up that belongs to no actor.
// That counts as an orphan from its start, and is omitted if there are too many, because the next deletion covers
// the same states.
func (s *storage) dropDetached(to uint64) {
	all, work := &s.counts.cleanUps, s.droppingOutdated(to)
	job := &cleanUpJob{Context: ending.New(), key: cleanUpKey{id: s.cfg.ID, kind: historyCleanUp, to: to}}
	end := all.begin(job)
	if !all.adopt(job) {
		end()
		return
	}
	s.sys.Executor().Go(func() {
		defer end()
		if _, err := work(job); err != nil {
			s.sys.Log().Debug().Str("id", s.cfg.ID).Err(err).Msg("earlier states not deleted")
		}
	})
}

// begin counts job as running until end is called, and cancels it if the system stops before.
func (all *cleanUps) begin(job *cleanUpJob) (end func()) {
	all.setUp.Do(func() {
		all.life, all.saves, all.orphans = ending.New(), ending.New(), map[cleanUpKey]*cleanUpJob{}
		all.sys.Stopped().Notify(func() { all.life.End(context.Canceled) })
		// This fails if the last phase has begun, when there is no time left to wait.
		_ = all.sys.OnStop(actor.PhaseActorSystemTerminate, "finish snapshots and deletions", all.finish)
	})
	forget := ending.AfterFunc(all.life, func() { job.End(context.Canceled) })
	all.mu.Lock()
	defer all.mu.Unlock()
	all.running++
	return func() {
		forget()
		job.End(context.Canceled)
		idle := all.remove(job)
		job.done.Open()
		if idle != nil {
			idle.Open()
		}
	}
}

// remove forgets a job whose work has returned. If a stopping system waits only for that job,
// remove returns the latch to open.
func (all *cleanUps) remove(job *cleanUpJob) (idle *actor.Latch) {
	all.mu.Lock()
	defer all.mu.Unlock()
	job.ended = true
	if all.orphans[job.key] == job {
		delete(all.orphans, job.key)
	}
	all.running--
	if all.running > 0 {
		return nil
	}
	return all.idle
}

// adopt reports whether job may continue without its actor, and counts it as an orphan if so.
func (all *cleanUps) adopt(job *cleanUpJob) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if job.ended || all.orphans[job.key] != nil || len(all.orphans) == maxOrphans {
		return false
	}
	all.orphans[job.key] = job
	return true
}

func (all *cleanUps) isOrphan(job *cleanUpJob) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.orphans[job.key] == job
}

// finish is the shutdown task that waits for the running clean-ups. An unfinished clean-up loses
// nothing, so finish never fails. It uses at most half of the phase's time, and half of the time
// that is left until the deadline of actor.System.Stop.
func (all *cleanUps) finish(ctx context.Context) error {
	idle := new(actor.Latch)
	all.mu.Lock()
	all.idle = idle
	running := all.running
	all.mu.Unlock()
	now, wait := all.sys.Clock().Now(), all.sys.PhaseTimeout(actor.PhaseActorSystemTerminate)/2
	if left, limited := ending.TimeLeft(ctx, now); limited { // a stop budget may shorten the phase
		wait = min(wait, left/2)
	}
	wait = access.System(all.sys).Budget.AllowBeforeDeadline(now, now, wait)
	// A clock that only a test advances, such as testkit.Clock, would never end the wait.
	_, manual := all.sys.Clock().(interface{ Advance(time.Duration) })
	if running > 0 && !manual && !await.Within(ctx, all.sys, idle, wait-wait/4) {
		all.saves.End(context.Canceled)
		await.Within(ctx, all.sys, idle, wait/4)
	}
	return nil
}
