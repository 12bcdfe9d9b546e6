package stream

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// stageGrace is how long the end of a run waits for goroutines that ignore their context.
const stageGrace = 5 * time.Second

var errStageSystemEnded = fmt.Errorf("the actor system has %w", actor.ErrStopped)

// stage is what the runs of all operators have in common: a context, goroutines, and the waits of the
// consumer and of the readers of the inputs.
//
// No function defers the unlock across a wait, because the simulator ends a waiting goroutine with
// runtime.Goexit.
type stage struct {
	name string
	sys  *actor.System
	// ctx is the context of inputs and calls. Its cause is the outcome of the run.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// Only the consumer uses these fields.
	turn    context.Context // the consumer's context if that is an actor's, else the background
	unwatch []func() bool
	closed  bool
	cause   error // set by close

	mu         sync.Mutex // guards the fields below, and the operator
	goroutines int
	consumer   parker
	readers    []*parker
	alarm      actor.Timer // nil: none is pending
	alarmAt    time.Time
}

// parker is the place where one goroutine waits for a change of its stage.
type parker struct{ latch *actor.Latch }

func (p *parker) prepare() *actor.Latch {
	p.latch = new(actor.Latch)
	return p.latch
}

func (p *parker) wake() {
	if l := p.latch; l != nil {
		p.latch = nil
		l.Open()
	}
}

// stageLifetime ends when its system has ended. Unlike the system's latch, it forgets the runs that
// are over.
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

// fail cancels the run, unless err is nil. Only the first cause counts. The caller holds the lock.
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

// spawn runs user code on a goroutine, unless the run is cancelled. However work ends, done gets the
// outcome, with the lock held. The caller holds the lock.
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

// readInput passes the elements of an input to accept, on a goroutine and without the lock. It asks the
// input for an element only while hasRoom, so accept never has to refuse one. hasRoom and done are called
// with the lock held. The caller holds the lock, and wakes reader when there may be room again.
func readInput[T any](s *stage, in Flow[T], reader *parker, accept func(T) error, hasRoom func() bool, done func(error)) {
	s.readers = append(s.readers, reader)
	s.spawn(func() error {
		for v, err := range in(s.ctx) {
			if err == nil {
				err = accept(v)
			}
			if err != nil || !s.awaitRoom(reader, hasRoom) {
				return err
			}
		}
		return nil
	}, done)
}

// awaitRoom returns false if the run is cancelled.
func (s *stage) awaitRoom(reader *parker, hasRoom func() bool) bool {
	s.mu.Lock()
	for s.ctx.Err() == nil && !hasRoom() {
		l := reader.prepare()
		s.mu.Unlock()
		s.sys.Executor().Wait(l)
		s.mu.Lock()
	}
	s.mu.Unlock()
	return s.ctx.Err() == nil
}

// awaitChange blocks the consumer until it is woken. The caller holds the lock.
func (s *stage) awaitChange() {
	l := s.consumer.prepare()
	s.mu.Unlock()
	err := s.sys.Wait(s.turn, l) // in a turn, this frees the worker, and fails at the turn's deadline
	s.mu.Lock()
	s.fail(err)
}

// reached reports whether the time t has come. If not, it wakes the consumer at that time, instead of
// any time given before. The caller holds the lock.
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
