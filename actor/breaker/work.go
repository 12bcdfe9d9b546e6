package breaker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// errGoexit is the error of work that called runtime.Goexit.
var errGoexit = errors.New("the work ended its goroutine with runtime.Goexit")

// contained runs work and passes its results to done. If work panics or calls runtime.Goexit, done
// is still called, with an error.
func contained[R any](ctx context.Context, work func(context.Context) (R, error), done func(R, error)) {
	var r R
	err := errGoexit
	defer func() { done(r, err) }()
	defer contain.PanicAs(&err)
	r, err = work(ctx)
}

// call holds the result of one call through the breaker. The result is set once, by whichever
// happens first: the work returns, the timeout expires, or the caller gives up.
type call[R any] struct {
	once sync.Once
	over actor.Latch
	r    R
	err  error
	o    outcome
}

func (c *call[R]) settle(r R, err error, o outcome) {
	c.once.Do(func() {
		c.r, c.err, c.o = r, err, o
		c.over.Open()
	})
}

// runWithin runs work on its own goroutine and waits for it, but no longer than limit. The outcome
// is callSucceeded whenever work finished in time, even with an error; the caller decides whether
// that error counts as a failure.
func runWithin[R any](ctx context.Context, s *actor.System, limit time.Duration, work func(context.Context) (R, error)) (R, outcome, error) {
	var none R
	c := &call[R]{}
	inside := ending.WithValues(ctx)
	defer inside.End(context.Canceled)
	s.Executor().Go(func() {
		contained(inside, work, func(r R, err error) { c.settle(r, err, callSucceeded) })
	})
	timer := s.Clock().AfterFunc(limit, func() {
		c.settle(none, fmt.Errorf("%w after %v", actor.ErrTimeout, limit), callTimedOut)
	})
	defer timer.Stop()
	if err := s.Wait(ctx, &c.over); err != nil {
		c.settle(none, err, callAbandoned)
	}
	return c.r, c.o, c.err
}
