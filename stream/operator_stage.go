package stream

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// stageGrace is how long a finishing loop waits for the operator's goroutines to exit after their
// context was cancelled.
const stageGrace = 5 * time.Second

var errStageSystemEnded = fmt.Errorf("the actor system has %w", actor.ErrStopped)

// stage manages one run of an operator, that is, one loop over its flow. It owns the run's context
// and goroutines, and blocks and wakes the consumer and the goroutines that read the inputs.
//
// Functions that release mu in order to wait must not defer the unlock. The simulator terminates
// waiting goroutines with runtime.Goexit, which would then unlock mu twice.
type stage struct {
	name string
	sys  *actor.System
	// ctx is passed to the operator's inputs and to the user's functions. If the run fails, ctx is
	// cancelled with the error as its cause.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// turn is the context in which the consumer waits: its actor.Context if the loop runs inside an
	// actor, and otherwise context.Background. Like the next three fields, it is used only by the
	// goroutine that ranges over the flow, so it needs no lock.
	turn    context.Context
	unwatch []func() bool
	closed  bool
	cause   error // error with which the run failed, as recorded by close

	mu         sync.Mutex // guards the fields below, and the operator
	goroutines int
	consumer   sleeper
	readers    []*sleeper
	alarm      actor.Timer // timer that wakes the consumer at alarmAt, or nil
	alarmAt    time.Time
}

// sleeper lets one goroutine of a stage sleep until another goroutine wakes it. It is guarded by
// stage.mu.
type sleeper struct{ latch *actor.Latch }

func (p *sleeper) prepare() *actor.Latch {
	p.latch = new(actor.Latch)
	return p.latch
}

func (p *sleeper) wake() {
	if l := p.latch; l != nil {
		p.latch = nil
		l.Open()
	}
}

// stageLifetime is a context that is cancelled when the actor system has stopped. Operators use it
// instead of the system's Stopped latch because its callbacks can be unregistered, so finished runs
// don't leak.
type stageLifetime struct{ *ending.Context }

func newStageLifetime(sys *actor.System) (stageLifetime, error) {
	life := stageLifetime{ending.New()}
	sys.Stopped().Notify(func() { life.End(errStageSystemEnded) })
	return life, nil
}

func newStage(ctx context.Context, sys *actor.System, name string) *stage {
	s := &stage{name: name, sys: sys, turn: context.Background()}
	if _, inTurn := ctx.(*actor.Context); inTurn {
		s.turn = ctx
	}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	life, err := actor.Extension(sys, newStageLifetime)
	if err != nil {
		s.cancel(err)
		return s
	}
	s.unwatch = []func() bool{
		ending.AfterFuncOn(ctx, sys.Executor(), func() { s.locked(func() { s.fail(context.Cause(ctx)) }) }),
		ending.AfterFunc(life.Context, func() { s.locked(func() { s.fail(s.named(errStageSystemEnded)) }) }),
	}
	return s
}

func (s *stage) named(err error) error { return fmt.Errorf("stream.%s: %w", s.name, err) }

func (s *stage) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// fail cancels the run with the cause err, and wakes all waiting goroutines. It does nothing if err
// is nil, and only the first cause is kept. The caller must hold s.mu.
func (s *stage) fail(err error) {
	if err == nil {
		return
	}
	s.cancel(err)
	s.consumer.wake()
	for _, r := range s.readers {
		r.wake()
	}
}

// spawn runs work on a new goroutine, unless the run is cancelled. Afterwards done is called with
// work's error and with s.mu held, even if work panicked or called runtime.Goexit. The caller must
// hold s.mu.
func (s *stage) spawn(work func() error, done func(error)) {
	if s.ctx.Err() != nil {
		return
	}
	s.goroutines++
	runDetached(s.sys, work, func(err error) {
		s.locked(func() {
			s.goroutines--
			done(err)
			s.consumer.wake()
		})
	})
}

// readInput starts a goroutine that passes each element of in to accept, and finally calls done
// with the error, if any. The goroutine reads the next element only when hasCapacity returns true,
// so accept never has to refuse one. The operator must wake reader whenever capacity may have
// become free.
//
// The caller must hold s.mu. hasCapacity and done are called with s.mu held, and accept without it.
func readInput[T any](s *stage, in Flow[T], reader *sleeper, accept func(T) error, hasCapacity func() bool, done func(error)) {
	s.readers = append(s.readers, reader)
	s.spawn(func() error {
		for v, err := range in(s.ctx) {
			if err == nil {
				err = accept(v)
			}
			if err != nil || !s.awaitCapacity(reader, hasCapacity) {
				return err
			}
		}
		return nil
	}, done)
}

// awaitCapacity blocks an input's reader until hasCapacity returns true. It returns false if the
// run is cancelled.
func (s *stage) awaitCapacity(reader *sleeper, hasCapacity func() bool) bool {
	s.mu.Lock()
	for s.ctx.Err() == nil && !hasCapacity() {
		l := reader.prepare()
		s.mu.Unlock()
		s.sys.Executor().Wait(l)
		s.mu.Lock()
	}
	s.mu.Unlock()
	return s.ctx.Err() == nil
}

// awaitChange blocks the consumer until it is woken. The caller must hold s.mu, which is released
// during the wait.
func (s *stage) awaitChange() {
	l := s.consumer.prepare()
	s.mu.Unlock()
	err := s.sys.Wait(s.turn, l) // in a turn, this frees the worker, and fails at the turn's deadline
	s.mu.Lock()
	s.fail(err)
}

// reached reports whether the clock has reached t. If not, it sets a timer that wakes the consumer
// at t, replacing any previous timer. The caller must hold s.mu.
func (s *stage) reached(t time.Time) bool {
	wait := t.Sub(s.sys.Clock().Now())
	if wait <= 0 {
		return true
	}
	if s.alarm == nil || !s.alarmAt.Equal(t) {
		s.stopAlarm()
		s.alarmAt = t
		s.alarm = s.sys.Clock().AfterFunc(wait, func() {
			s.locked(func() {
				if s.alarmAt.Equal(t) {
					s.stopAlarm()
					s.consumer.wake()
				}
			})
		})
	}
	return false
}

func (s *stage) stopAlarm() {
	if s.alarm != nil {
		s.alarm.Stop()
		s.alarm = nil
	}
}

// close records the cause, cancels the run and waits for its goroutines. Further calls do nothing.
func (s *stage) close() {
	if s.closed {
		return
	}
	s.closed = true
	for _, stop := range s.unwatch {
		stop()
	}
	s.mu.Lock()
	// Record the cause before cancelling, or a successful run would report context.Canceled.
	s.cause = context.Cause(s.ctx)
	s.fail(context.Canceled)
	for limit := s.sys.Clock().Now().Add(stageGrace); s.goroutines > 0 && !s.reached(limit); {
		l := s.consumer.prepare()
		s.mu.Unlock()
		s.sys.Executor().Wait(l)
		s.mu.Lock()
	}
	s.stopAlarm()
	left := s.goroutines
	s.mu.Unlock()
	if left > 0 {
		s.sys.Log().Warn().Str("operator", s.name).Int("goroutines", left).Dur("waited", stageGrace).
			Msg("the input or a function of a stream operator ignores the end of its context, and keeps running")
	}
}
