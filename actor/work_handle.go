package actor

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// WorkOptions are the options of [GoWith].
type WorkOptions struct {
	// FollowCaller cancels the work if the asker of the current request cancels its context, or reaches its deadline,
	// before it has an answer. The asker may be on another node, or a client. Once the ask is answered, the work goes
	// on regardless. By default work outlives its caller.
	FollowCaller bool
}

// Work is the handle of work that [GoWith] has started. The zero Work stands for no work.
type Work struct{ ctx *ending.Context }

// Cancel ends the context of the work with the cause [ErrCancelled]. The callback of the work still runs. If the actor
// calls Cancel before that, the callback's error is always ErrCancelled, even if the work has just succeeded. Later calls
// have no effect. Cancel is safe on every goroutine.
func (w Work) Cancel() {
	if w.ctx != nil {
		w.ctx.End(ErrCancelled)
	}
}

// GoWith is [Go] for long work: it returns a handle with which the actor can cancel the work, and context.Cause tells the
// work why its context has ended:
//
//   - [ErrCancelled]: by [Work.Cancel], or by the asker if the work follows its caller. then gets the cause as its error,
//     together with the value that the work has returned.
//   - [ErrMoved]: the entity or singleton goes to another node, and the work hasn't ended in time. then isn't called.
//   - [ErrStopped]: the actor has stopped or restarted for another reason. then isn't called.
//
// All three causes also match context.Canceled. Unlike work of Go, the work keeps an entity from being idle, and delays its
// move, even if PreStart or a recovery has started the work.
func GoWith[R any](ctx *Context, opts WorkOptions, work func(context.Context) (R, error), then func(R, error)) Work {
	w, k, release := ctx.orderHandled(opts)
	run(ctx.cell, w.ctx, k, work, func(r R, err error) {
		defer release()
		then(r, w.outcome(err))
	})
	return w
}

// outcome returns the error for the callback of the work.
func (w Work) outcome(err error) error {
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	return err
}

// orderHandled is order for GoWith. release ends the context of the work.
func (ctx *Context) orderHandled(opts WorkOptions) (w Work, k *continuation, release func()) {
	values, k := ctx.order(false)
	c := ctx.cell
	if k.background && !c.refusesTimerWork() {
		c.countWork(k)
	}
	w.ctx = ending.WithValues(values)
	if c.rareExtras().handles == nil {
		c.x.rare.handles = ending.New()
	}
	life := c.x.rare.handles
	forget := ending.AfterFunc(life, func() { w.ctx.End(context.Cause(life)) })
	if opts.FollowCaller {
		ending.AfterFunc(w.ctx, followCaller(c.from, w.ctx.End))
	}
	return w, k, func() {
		forget()
		w.ctx.End(context.Canceled)
	}
}

// Causes of the end of work with a handle.
var (
	errWorkStopped   = fmt.Errorf("the actor has %w (%w)", ErrStopped, context.Canceled)
	errWorkRestarted = fmt.Errorf("the actor has %w for a restart (%w)", ErrStopped, context.Canceled)
)

// endHandles cancels the work with handles, because the incarnation ends.
func (c *cell) endHandles() {
	if c.x != nil && c.x.rare != nil && c.x.rare.handles != nil {
		c.x.rare.handles.End(c.endCause())
		c.x.rare.handles = nil
	}
}

// endCause returns why the current incarnation ends.
func (c *cell) endCause() error {
	if c.phase != stopped {
		return errWorkRestarted
	}
	if host := hostOf(c.actor); host != nil && c.x.cause == nil && host.Moves() {
		return ErrMoved
	}
	return errWorkStopped
}

// cancellation is an error that also matches context.Canceled.
type cancellation struct{ text string }

func (c *cancellation) Error() string      { return c.text }
func (*cancellation) Is(target error) bool { return target == context.Canceled }
