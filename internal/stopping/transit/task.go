package transit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/stopping/shutdown"
)

// AddStopTask is like [actor.System.AddStopTask], but the phase waits for task to return even after
// the phase's timeout. The task must therefore limit each of its own waits: with its context, which
// still expires at that timeout, with [Await], or with [Within].
func AddStopTask(sys *actor.System, phase actor.Phase, name string, task func(context.Context) error) (cancel func() bool, err error) {
	budgetOf(sys).MarkSelfLimited(shutdown.Task{Stage: string(phase), Name: name})
	return sys.AddStopTask(phase, name, task)
}

// Within runs step, a part of a shutdown task, with a context that expires after timeout, or
// earlier if the stop budget requires it. If the budget cuts the step short, the error of
// [actor.System.Stop] includes the description in the parameter what.
func Within(sys *actor.System, what string, timeout time.Duration, step func(context.Context) error) error {
	b, now := budgetOf(sys), sys.Clock().Now()
	allowed := b.Allow(now, timeout)
	ctx := ending.WithDeadline(now.Add(allowed))
	defer ctx.End(context.Canceled)
	limit := sys.Clock().AfterFunc(allowed, func() {
		ctx.End(fmt.Errorf("%w after %v (%w)", actor.ErrTimeout, allowed, context.DeadlineExceeded))
	})
	defer limit.Stop()
	err := step(ctx)
	expired := !sys.Clock().Now().Before(now.Add(allowed))
	if err != nil && expired && allowed < timeout {
		b.NoteCutOff(what)
	}
	return err
}

// AwaitTermination waits until pid has stopped or the deadline of ctx has passed. ctx must be the
// context that [Within] passes to its step.
func AwaitTermination(ctx context.Context, sys *actor.System, pid actor.PID) error {
	deadline, _ := ctx.Deadline()
	for {
		err := actor.AwaitTermination(ctx, pid)
		expired := ctx.Err() != nil || !sys.Clock().Now().Before(deadline) // the timer of ctx may not have fired yet
		if expired || !errors.Is(err, actor.ErrTimeout) {                  // the ask timeout may be shorter than the step
			return err
		}
	}
}
