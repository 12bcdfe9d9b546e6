package transit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/budget"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// AddStopTask is [actor.System.AddStopTask] for a task that its phase awaits beyond the timeout. The task must limit each
// of its waits: by its context, which still ends with the timeout, by [Await], or by [Within].
func AddStopTask(sys *actor.System, phase actor.Phase, name string, task func(context.Context) error) (cancel func() bool, err error) {
	budgetOf(sys).MarkSelfLimited(budget.Task{Stage: string(phase), Name: name})
	return sys.AddStopTask(phase, name, task)
}

// Within runs a step of a task with a timeout of its own, or with as much of that timeout as the budget allows. If the
// budget interrupts the step, [actor.System.Stop] reports the step as what.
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

// AwaitTermination waits for the end of an actor until the deadline of ctx, which is the context of a step of [Within].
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
