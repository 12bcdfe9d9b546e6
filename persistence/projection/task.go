package projection

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
)

// task is a unit of a projection's I/O, which runs outside the actor's turns. A projection has one
// task at a time, and cancels it after Config.HandleTimeout. If the task has already called the
// target (see [task.enter]), the projection waits for it to return, so that handler calls never
// overlap. Otherwise the task is abandoned and may no longer call the target.
type task struct {
	sys    *actor.System
	call   *call
	batch  atomic.Pointer[batch] // batch that the task has read; nil until then
	stage  atomic.Int32
	cancel actor.Latch
	done   actor.Latch
	err    error       // result of the task; valid once done is open
	unseen atomic.Bool // set once the actor has stopped and needs no completion message

	// The following fields are used only by the actor, never by the task's goroutine.
	timer actor.TimerHandle
	// late is set if the task exceeded Config.HandleTimeout after it had called the target.
	late bool
	then func(*task, error)
}

const (
	preparing int32 = iota
	entered
	abandoned
)

// enter marks the task as calling the target, after which it can't be abandoned. It returns false
// if the task was already abandoned; the task must then not call the target. If the process was
// paused while the task read its events, enter first waits until the node is sure to own the projection.
func (t *task) enter(c context.Context) bool {
	return await.Ownership(c, t.sys) == nil && t.stage.CompareAndSwap(preparing, entered)
}

func (t *task) entered() bool { return t.stage.Load() == entered }

// abandon cancels the task unless it has begun to call the target, and reports whether it cancelled
// the task.
func (t *task) abandon() bool {
	if !t.stage.CompareAndSwap(preparing, abandoned) {
		return false
	}
	t.cancel.Open()
	return true
}

// errLate marks the error of a task that has exceeded Config.HandleTimeout. Its text is incomplete,
// because the wrapping error appends the timeout.
var errLate = errors.New("not done within")

// holdsFor is the longest time for which a task delays the hand-over of its projection to another
// node. A hand-over waits for pending actor.Go calls, so [projection.run] keeps one pending for up
// to this long. A short task can then finish and its callers get their replies, while a long task
// is left to Config.StopTimeout.
const holdsFor = 250 * time.Millisecond

// run starts a task that executes work on another goroutine. The callback then is called with the
// result on a later turn of the actor.
func (p *projection) run(ctx *actor.Context, work func(context.Context, *task) error, then func(*task, error)) {
	ctx.Detach() // the task doesn't belong to the ask that happens to start it
	t := &task{sys: ctx.System(), call: p.newCall(), then: then, err: callback.ErrGoexit}
	t.timer = ctx.After(p.cfg.handleTimeout(), tooLong{t})
	p.task = t
	sys, self, holds := ctx.System(), ctx.Self(), holdsFor
	if p.claimed.atMostOnce { // the successor doesn't repeat the batch, so the hand-over waits as long as it can
		holds = p.cfg.handleTimeout()
	}
	actor.Go(ctx, func(c context.Context) (bool, error) {
		sys.Executor().Go(func() { t.do(sqltable.WithIdleTimeout(context.WithoutCancel(c), p.cfg.handleTimeout()), work) })
		return await.Within(context.Background(), sys, &t.done, holds), nil
	}, func(done bool, _ error) {
		if done {
			p.finish(ctx, t)
			p.next(ctx)
			p.show(ctx)
			return
		}
		t.done.Notify(func() {
			if !t.unseen.Load() {
				_ = self.Offer(overload.Notice{Msg: taskEnded{t}}, nil) // fails only if the actor has stopped
			}
		})
	})
}

// do runs work with a context that t.cancel cancels, stores its error or panic in t.err, and opens
// t.done.
func (t *task) do(c context.Context, work func(context.Context, *task) error) {
	defer t.done.Open()
	defer contain.PanicAs(&t.err)
	c, cancel := context.WithCancel(c)
	defer cancel()
	t.cancel.Notify(cancel)
	t.err = work(context.WithValue(c, callKey{}, t.call), t)
}

// finish calls the completion callback of t with its result, unless the task was abandoned.
func (p *projection) finish(ctx *actor.Context, t *task) {
	if p.task != t {
		return
	}
	err := t.err
	if t.late && err != nil {
		err = fmt.Errorf("%w %v: %w", errLate, p.cfg.handleTimeout(), err)
	}
	t.timer.Cancel()
	p.task = nil
	t.then(t, err)
}

// timedOut cancels a task that has exceeded Config.HandleTimeout. If the task hasn't called the
// target yet, it fails at once. Otherwise the projection logs a warning and waits for the task to
// return.
func (p *projection) timedOut(ctx *actor.Context, t *task) {
	if p.task != t {
		return
	}
	if t.abandon() {
		p.task = nil
		t.then(t, fmt.Errorf("not done within %v", p.cfg.handleTimeout()))
		return
	}
	t.late = true
	t.cancel.Open()
	what := "the progress"
	if b := t.batch.Load(); b != nil && b.stored > 0 {
		what = b.String()
	}
	p.failures.text = fmt.Sprintf("%s: not done within %v; waiting for the handler to return", what, p.cfg.handleTimeout())
	ctx.Log().Warn().Str("projection", p.cfg.Name).Msg(p.failures.text)
}

// cancelledWait is how long a stopping projection waits for the handler to return after cancelling
// its context.
const cancelledWait = 500 * time.Millisecond

// drain waits up to Config.StopTimeout for the running task when the actor stops, and then cancels
// it. It logs any batch that wasn't handled.
func (p *projection) drain(ctx *actor.Context) {
	if a := p.failures.pending; a != nil {
		p.reportUnfinished(ctx, *a)
	}
	t := p.task
	if t != nil {
		t.unseen.Store(true)
	}
	if t == nil || t.abandon() {
		p.ended.Open()
		return
	}
	// Keep the name reserved until the handler returns, even if that is after the actor has
	// stopped. Otherwise a restarted instance could call the handler concurrently.
	t.done.Notify(func() { p.ended.Open() })
	err := fmt.Errorf("not done within StopTimeout, %v, when the projection stopped", p.cfg.stopTimeout())
	if await.Within(context.Background(), ctx.System(), &t.done, p.cfg.stopTimeout()) {
		err = t.err
	} else {
		t.cancel.Open()
		if await.Within(context.Background(), ctx.System(), &t.done, cancelledWait) && t.err == nil {
			err = nil
		}
	}
	if b := t.batch.Load(); err != nil && b != nil {
		p.reportUnfinished(ctx, attempt{batch: *b, err: err, consumed: t.call.consumed.Load()})
	}
}

// reportUnfinished reports the failed batch a when the projection stops. A batch that AtMostOnce
// won't repeat is reported as skipped; any other is only logged.
func (p *projection) reportUnfinished(ctx *actor.Context, a attempt) {
	switch {
	case a.consumed:
		p.skipped(ctx, a)
	case a.stored > 0:
		ctx.Log().Warn().Str("projection", p.cfg.Name).Err(a.err).Msg(a.String() + " not handled when the projection stopped")
	}
}
