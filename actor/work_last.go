package actor

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/ops/logging"
)

// No turn of an instance follows its last hook, which is PostStop or PreRestart, so a callback that
// such a hook leaves behind could never run. Await and AwaitCall therefore block there, and run their
// callback before they return. All other work is cancelled when the hook returns, and is logged.

const (
	// lastCallsWithin is the time that all calls of Await in one hook share, counted from the first.
	lastCallsWithin = 5 * time.Second
	// lastCallsDepthMax limits how deeply the callbacks of those calls may nest. A callback that retries
	// a call which fails at once would otherwise overflow the stack before the time is up.
	lastCallsDepthMax = 1000
)

// These errors are the reasons why a hook can await nothing more.
var (
	errLastCallsOverdue = fmt.Errorf("%w: PostStop and PreRestart can await work for only %v", ErrTimeout, lastCallsWithin)
	errLastCallsTooDeep = fmt.Errorf("PostStop and PreRestart can nest only %d calls of actor.Await; use a loop", lastCallsDepthMax)
)

// lastCalls is the state of a last hook that has called Await.
type lastCalls struct {
	ctx   *ending.Context // the context of all its work, which is cancelled when a limit is reached
	timer Timer
	depth int // the number of callbacks that are running
}

// end cancels the context of the work, once the hook has returned. l may be nil.
func (l *lastCalls) end() {
	if l != nil {
		l.timer.Stop()
		l.ctx.End(context.Canceled)
	}
}

// isInLastHook reports whether the actor is running its PostStop or PreRestart.
func (c *cell) isInLastHook() bool { return c.continues == lastHook }

// admitLastCall is called for each Await in a last hook. It returns nil if the work must not begin,
// because the hook has reached one of its limits.
func (c *cell) admitLastCall() *lastCalls {
	rare := c.rareExtras()
	if rare.lastCalls == nil {
		ctx := ending.WithValues(originOf{c})
		rare.lastCalls = &lastCalls{ctx: ctx, timer: c.sys.clock.AfterFunc(lastCallsWithin, func() { ctx.End(errLastCallsOverdue) })}
	}
	l := rare.lastCalls
	if l.depth >= lastCallsDepthMax {
		l.ctx.End(errLastCallsTooDeep)
	}
	if l.ctx.Err() != nil {
		c.logCancelledAwait(context.Cause(l.ctx))
		return nil
	}
	c.sys.act(activity{Kind: handle.ActivityWork, Actor: PID{p: &c.process}})
	c.hurryCopy()
	return l
}

// awaitInPlace implements [AwaitCall] in a last hook.
func awaitInPlace[R any](c *cell, start func(context.Context, func(R, error)), then func(R, error)) {
	l := c.admitLastCall()
	if l == nil {
		return
	}
	var (
		none, value R
		failure     error
		over        Latch
	)
	done := func(r R, err error) {
		if !over.won.Swap(true) {
			value, failure = r, err
			over.Open()
		}
	}
	// Work that ignores its context must not delay the stop.
	forget := ending.AfterFunc(l.ctx, func() { done(none, errLastCallsOverdue) })
	if err := recovering(func() { start(l.ctx, done) }); err != nil {
		done(none, err)
	}
	c.sys.waitIn(&c.ctx, &over, nil)
	forget()
	if failure != nil && l.ctx.Err() != nil && !isPanic(failure) {
		failure = errLastCallsOverdue // libraries report a cancellation with errors of their own
		c.logCancelledAwait(failure)
	}
	l.depth++
	defer func() { l.depth-- }()
	then(value, c.errorForCallback(failure))
}

func (c *cell) logCancelledAwait(cause error) {
	c.logLastWork("last await", cause, "the work of actor.Await is cancelled, because the actor has to stop")
}

// acceptLastWork is like acceptWork, for work that a last hook starts and doesn't await.
func (c *cell) acceptLastWork(k *continuation) {
	k.kind = backgroundWork
	if _, logsItself := k.fn.(*safeCall); !logsItself {
		c.logLastWork("last work", nil,
			"work that PostStop or PreRestart starts is cancelled when the hook returns, and its callback never runs; use actor.Await there")
	}
}

// logLastWork logs a warning at a limited rate, because all actors of a type usually have the same problem.
func (c *cell) logLastWork(source string, cause error, text string) {
	if due, unlogged := c.sys.logLimiter.Take(logging.Source{Kind: logging.Ends, Name: source}, c.sys.clock.Now()); due {
		c.sys.Log().Warn().Str("actor", c.path()).Err(cause).Func(unlogged).Msg(text)
	}
}
