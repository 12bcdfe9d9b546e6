package sched

import (
	"cmp"
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// IsSimulated reports whether sys runs in the simulator.
func IsSimulated(sys *actor.System) bool {
	_, ok := sys.Executor().(ending.Watcher)
	return ok
}

// Go runs f concurrently, and returns a latch that opens when f has returned or exited its goroutine.
func Go(sys *actor.System, f func()) *actor.Latch {
	done := new(actor.Latch)
	run := func() {
		defer done.Open()
		f()
	}
	if IsSimulated(sys) {
		sys.Executor().Go(run)
	} else {
		go run()
	}
	return done
}

// Wait blocks until l is open or ctx is done, and reports whether l is open.
func Wait(ctx context.Context, sys *actor.System, l *actor.Latch) bool {
	if IsSimulated(sys) {
		return sys.Wait(ctx, l) == nil
	}
	select {
	case <-l.Done():
	case <-ctx.Done():
	}
	return l.IsOpen()
}

// Join blocks until all the latches are open.
func Join(sys *actor.System, all ...*actor.Latch) {
	for _, l := range all {
		Wait(context.Background(), sys, l)
	}
}

// Each calls work concurrently for each index from 0 to count-1, and waits for all the calls.
func Each(sys *actor.System, count int, work func(i int)) {
	all := make([]*actor.Latch, count)
	for i := range all {
		all[i] = Go(sys, func() { work(i) })
	}
	Join(sys, all...)
}

// Now is like time.Now.
func Now(sys *actor.System) time.Time {
	if IsSimulated(sys) {
		return sys.Clock().Now()
	}
	return time.Now()
}

// Sleep is like time.Sleep.
func Sleep(sys *actor.System, d time.Duration) {
	if IsSimulated(sys) {
		_ = await.Sleep(context.Background(), sys, d) // this context never ends
		return
	}
	time.Sleep(d)
}

// WithTimeout is like context.WithTimeout.
func WithTimeout(parent context.Context, sys *actor.System, d time.Duration) (context.Context, func()) {
	return WithTimeoutCause(parent, sys, d, nil)
}

// WithTimeoutCause is like context.WithTimeoutCause. In the simulator, the result doesn't inherit the
// values of parent.
func WithTimeoutCause(parent context.Context, sys *actor.System, d time.Duration, cause error) (context.Context, func()) {
	if !IsSimulated(sys) {
		return context.WithTimeoutCause(parent, d, cause)
	}
	// Unlike the result of await.Limit, this context reports its deadline. Otherwise an ask would
	// give up after the system's default timeout, which is too short for some routes.
	ctx := ending.WithDeadline(sys.Clock().Now().Add(d))
	timer := sys.Clock().AfterFunc(d, func() { ctx.End(cmp.Or(cause, context.DeadlineExceeded)) })
	stop := ending.AfterFuncOn(parent, sys.Executor(), func() { ctx.End(context.Cause(parent)) })
	return ctx, func() {
		timer.Stop()
		stop()
		ctx.End(context.Canceled)
	}
}
