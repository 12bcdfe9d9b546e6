package shutdown

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/callback"
)

// runPhase runs the tasks of the shutdown phase p, and waits for them until the phase's timeout.
// The stop budget may shorten that timeout. Tasks that enforce their own time limit are awaited
// until they return. A failure or timeout is returned as an error only if the phase is configured
// as Strict.
func (c *Coordinator) runPhase(p string) error {
	cfg := c.cfg.Describe(p)
	c.mu.Lock()
	tasks := c.tasks[p]
	delete(c.tasks, p)
	// Close the phase in the same critical section, so that Add can't accept a task that would
	// never run.
	c.past[p] = true
	stage := c.stageOf(p)
	c.mu.Unlock()
	if len(tasks) == 0 {
		return nil
	}
	if cfg.Disabled {
		c.sys.Log().Info().Str("phase", p).Int("tasks", len(tasks)).Msg("shutdown phase is disabled")
		return nil
	}
	now := c.sys.Now()
	c.budget.Enter(stage)
	timeout := c.budget.Allow(now, stage.Timeout)
	r := c.newPhaseRun(tasks)
	ctx := ending.WithDeadline(now.Add(timeout))
	defer ctx.End(context.Canceled)
	limit := c.sys.AfterFunc(timeout, func() {
		if timeout < stage.Timeout {
			r.noteCutOff(c.budget)
		}
		ctx.End(fmt.Errorf("phase %s: %w", p, c.sys.TimedOut(timeout)))
		r.over.Open()
	})
	defer limit.Stop()
	for _, t := range r.tasks {
		c.sys.Go(func() { c.runStopTask(ctx, r, t) })
	}
	c.sys.Wait(r.over)
	for _, t := range r.tasks {
		if t.selfLimited {
			c.sys.Wait(t.returned)
		}
	}
	unfinished, err := r.result()
	if unfinished > 0 {
		c.sys.Log().Warn().Str("phase", p).Int("tasks", unfinished).Msg("shutdown phase took too long; going on")
		err = errors.Join(err, fmt.Errorf("%d tasks: %w", unfinished, c.sys.TimedOut(timeout)))
	}
	if err != nil && cfg.Strict {
		return fmt.Errorf("shutdown phase %s: %w", p, err)
	}
	return nil
}

func (c *Coordinator) runStopTask(ctx context.Context, r *phaseRun, t *taskRun) {
	t.err = callback.ErrGoexit
	defer func() { // also runs if the task calls runtime.Goexit
		if t.err != nil {
			c.sys.Log().Warn().Str("phase", t.phase).Str("task", t.name).Err(t.err).Msg("shutdown task failed")
		}
		t.returned.Open()
		if r.left.Add(-1) == 0 {
			r.over.Open()
		}
	}()
	t.err = c.sys.Contain(func() error { return t.run(ctx) })
}

// phaseRun tracks the running tasks of one phase.
type phaseRun struct {
	tasks []*taskRun
	left  atomic.Int32
	over  Latch // opens when all tasks have returned or the phase times out
}

// taskRun is a task of a phase that has begun.
type taskRun struct {
	*stopTask
	selfLimited bool
	returned    Latch
	err         error // the task's result; read it only after the task has returned
}

func (c *Coordinator) newPhaseRun(tasks []*stopTask) *phaseRun {
	r := &phaseRun{over: c.sys.NewLatch()}
	for _, t := range tasks {
		selfLimited := c.budget.IsSelfLimited(Task{Stage: t.phase, Name: t.name})
		r.tasks = append(r.tasks, &taskRun{stopTask: t, selfLimited: selfLimited, returned: c.sys.NewLatch()})
	}
	r.left.Store(int32(len(tasks)))
	return r
}

// noteCutOff records in b the unfinished tasks of a phase that the stop budget has cut short. It
// omits tasks that limit their own duration.
func (r *phaseRun) noteCutOff(b *Budget) {
	for _, t := range r.tasks {
		if !t.selfLimited && !t.returned.IsOpen() {
			b.NoteCutOff(fmt.Sprintf("the task %q", t.name))
		}
	}
}

// result returns how many tasks still run, and the errors of the others.
func (r *phaseRun) result() (unfinished int, err error) {
	var errs []error
	for _, t := range r.tasks {
		if t.returned.IsOpen() {
			errs = append(errs, t.err)
		} else {
			unfinished++
		}
	}
	return unfinished, errors.Join(errs...)
}
