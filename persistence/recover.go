package persistence

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// beginRecovery waits for a permit and then recovers on a goroutine of the executor. It is work
// for actor.AwaitCall.
func (s *storage) beginRecovery(ctx context.Context, done func(recovered, error)) {
	began, all := s.sys.Clock().Now(), s.counts
	permits, over := s.cfg.Permits, func() {}
	var reading *Permits
	if permits == nil {
		var shared *sharedPermits
		shared, over = all.permits.take(s.cfg.Journal)
		permits, reading = shared.begin, shared.read
	}
	all.waiting.Add(1)
	permits.acquire(func() {
		all.waiting.Add(-1)
		all.running.Add(1)
		s.sys.Executor().Go(func() {
			r, err := s.recover(ctx, began, reading)
			permits.release()
			over()
			all.running.Add(-1)
			done(r, err)
		})
	})
}

// recover rebuilds the state: it shuts out older owners, loads the newest intact snapshot and replays the events after it. Unless
// reading is nil, an actor with events takes one of those permits before it reads.
func (s *storage) recover(ctx context.Context, began time.Time, reading *Permits) (r recovered, err error) {
	if err := ctx.Err(); err != nil { // the actor stopped while this waited for its permit
		return r, err
	}
	if !s.cfg.partial() {
		ctx = prefetch.With(ctx, &prefetch.Request{Snapshot: s.cfg.Snapshots != nil, LastOnly: s.durableState, WithPrevious: s.durableState})
	}
	r, err = attempt(ctx, s.sys, s.cfg.recoveryTimeout(), func(l *idleTimeout) (recovered, error) {
		highest, err := s.claim(l)
		if err != nil || reading != nil && highest > 0 {
			return recovered{pending: highest}, err
		}
		return s.rebuild(l, highest)
	})
	if err == nil && r.pending > 0 {
		r, err = s.rebuildWhenPermitted(ctx, r.pending, reading)
	}
	if err == nil {
		s.counts.recoveries.Add(1)
		s.counts.replayed.Add(r.replayed)
		s.counts.recovering.Add(int64(s.sys.Clock().Now().Sub(began)))
	}
	return r, err
}

// claim shuts out older owners if the actor will write, and returns the last event to recover.
func (s *storage) claim(l *idleTimeout) (highest uint64, err error) {
	if s.readOnly() {
		return s.cfg.RecoverTo, nil
	}
	defer l.progress()
	return s.cfg.Journal.Claim(l, s.cfg.ID, s.cfg.Epoch)
}

// rebuildWhenPermitted waits for a permit, which doesn't count towards the recovery's timeout, and then rebuilds the state.
func (s *storage) rebuildWhenPermitted(ctx context.Context, highest uint64, p *Permits) (recovered, error) {
	var granted actor.Latch
	p.acquire(func() { granted.Open() })
	if !granted.IsOpen() {
		s.counts.running.Add(-1)
		s.counts.waiting.Add(1)
		s.sys.Executor().Wait(&granted)
		s.counts.waiting.Add(-1)
		s.counts.running.Add(1)
	}
	defer p.release()
	if err := ctx.Err(); err != nil {
		return recovered{}, err
	}
	return attempt(ctx, s.sys, s.cfg.recoveryTimeout(), func(l *idleTimeout) (recovered, error) { return s.rebuild(l, highest) })
}

// rebuild reads the state after the event highest, and completes an erasure.
func (s *storage) rebuild(l *idleTimeout, highest uint64) (recovered, error) {
	r := newRecovery(s, l, highest)
	err := r.restore()
	if err == nil {
		err = r.completeErasure()
	}
	return r.recovered, err
}
