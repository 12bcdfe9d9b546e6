package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// Lifecycle tracks the stage that a node has reached: whether its setup function is still running,
// whether it has begun to stop, and which failure has stopped it. It also runs the node's OnUp
// tasks.
type Lifecycle struct {
	cluster   *cluster.Cluster
	ctx       *ending.Context
	tasks     []func(context.Context) error
	setupDone bool // set once the setup function has returned

	failureMu sync.Mutex
	failure   error
}

// NewLifecycle returns the Lifecycle of a node whose setup function hasn't run yet.
func NewLifecycle(cl *cluster.Cluster) *Lifecycle { return &Lifecycle{cluster: cl, ctx: ending.New()} }

// Context returns the node's context; see [Lifecycle.EndAtStop].
func (l *Lifecycle) Context() *ending.Context { return l.ctx }

// EndAtStop arranges for the node's context to be cancelled when the node begins to stop, and for
// then to be called after that. then is called again when the actor system has stopped.
func (l *Lifecycle) EndAtStop(then func()) error {
	end := func() {
		l.ctx.End(fmt.Errorf("node %v: %w", l.cluster.Self(), actor.ErrStopped))
		then()
	}
	sys := l.cluster.System()
	sys.Stopped().Notify(end) // in case the shutdown skips the phase below
	return sys.OnStop(actor.PhaseBeforeServiceUnbind, "end the node's context", func(context.Context) error {
		end()
		return nil
	})
}

// Setup runs the program's setup function. Once that has succeeded, no more components and tasks
// can be added.
func (l *Lifecycle) Setup(setup func() error) error {
	if err := callTask(l.ctx, func(context.Context) error { return setup() }); err != nil {
		if p, ok := errors.AsType[*actor.PanicError](err); ok {
			return fmt.Errorf("setup: %w\n%s", err, p.Stack)
		}
		return fmt.Errorf("setup: %w", err)
	}
	l.setupDone = true
	return nil
}

// OnUp records a task for [Lifecycle.ScheduleTasks]; see troupe.Node.OnUp.
func (l *Lifecycle) OnUp(task func(ctx context.Context) error) error {
	switch {
	case l.setupDone:
		return fmt.Errorf("OnUp: %w", errSetupDone)
	case task == nil:
		return errors.New("OnUp: the task is nil")
	}
	l.tasks = append(l.tasks, task)
	return nil
}

// ScheduleTasks arranges for the tasks of OnUp to run when the node is Up. Call it after Setup.
func (l *Lifecycle) ScheduleTasks() error {
	for _, task := range l.tasks {
		if err := l.schedule(task); err != nil {
			return err
		}
	}
	return nil
}

// Err returns the node's first failure, or nil if there was none.
func (l *Lifecycle) Err() error {
	l.failureMu.Lock()
	defer l.failureMu.Unlock()
	if l.failure == nil {
		return component.NodeFailure(l.cluster.System())
	}
	return l.failure
}

var errSetupDone = errors.New("setup has returned; make this call in setup")

// schedule arranges for an OnUp task to run when the node is Up, and for the shutdown to wait for
// it.
func (l *Lifecycle) schedule(task func(context.Context) error) error {
	sys := l.cluster.System()
	var due, done actor.Latch
	err := sys.OnStop(actor.PhaseServiceStop, "wait for a task of OnUp", func(ctx context.Context) error {
		err := sys.Wait(ctx, &done)
		if err != nil {
			l.Fail(fmt.Errorf("a task of OnUp hasn't returned, so its last work may be lost: "+
				"return when its context ends, or raise system.shutdown.%s.timeout: %w", actor.PhaseServiceStop, err))
		}
		return err
	})
	if err != nil {
		return err
	}
	l.cluster.Up().Notify(func() { due.Open() })
	// If the node stops before it is Up, runTask skips the task. done must open all the same, or
	// the stop task above would wait until its timeout.
	ending.AfterFunc(l.ctx, func() { due.Open() })
	due.Notify(func() {
		sys.Executor().Go(func() {
			defer done.Open()
			l.runTask(task)
		})
	})
	return nil
}

func (l *Lifecycle) runTask(task func(context.Context) error) {
	if l.ctx.Err() != nil {
		return
	}
	err := callTask(l.ctx, task)
	_, panicked := errors.AsType[*actor.PanicError](err)
	ended := l.ctx.Err() != nil && (errors.Is(err, l.ctx.Err()) || errors.Is(err, actor.ErrStopped) || errors.Is(err, net.ErrClosed))
	if panicked || err != nil && !ended {
		l.Fail(fmt.Errorf("task of OnUp: %w", err))
	}
}

// callTask runs the setup function or an OnUp task. It returns a panic as an *actor.PanicError,
// except for a failure of troupe.Must, which it returns as the original error.
func callTask(ctx context.Context, task func(context.Context) error) (err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = p
		if failure, ok := p.Value.(MustFailure); ok {
			err = failure.Cause
		}
	})
	return task(ctx)
}

// Fail records err as the node's failure, logs it, and begins a graceful stop. It does nothing if
// err is nil or a failure is already recorded.
func (l *Lifecycle) Fail(err error) {
	l.failureMu.Lock()
	first := err != nil && l.failure == nil
	if first {
		l.failure = err
	}
	l.failureMu.Unlock()
	if !first {
		return
	}
	line := l.cluster.System().Log().Error().Err(err)
	if p, ok := errors.AsType[*actor.PanicError](err); ok {
		line = line.Bytes("stack", p.Stack)
	}
	line.Msg("the node stops")
	l.cluster.System().BeginStop(err.Error())
}

// CheckCall checks a call that starts a component. It returns an error if the setup function has
// returned, or if count, the number of configs passed, exceeds one.
func (l *Lifecycle) CheckCall(count int) error {
	switch {
	case l.setupDone:
		return errSetupDone
	case count > 1:
		return fmt.Errorf("%d configs: pass at most one", count)
	}
	return nil
}

// MustFailure is the panic value that carries an error from troupe.MustSucceed to callTask.
type MustFailure struct{ Cause error }

// Error is displayed only if callTask doesn't recover the panic, so it explains that mistake.
func (f MustFailure) Error() string {
	return fmt.Sprintf("%v (troupe.Must works only in setup and in tasks of OnUp; elsewhere, check the error)", f.Cause)
}

// Unwrap returns the error that was passed to MustSucceed.
func (f MustFailure) Unwrap() error { return f.Cause }
