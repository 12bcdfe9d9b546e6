package backpressure

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// TransitMax is how long a leaving node waits at most for messages that keep moving between nodes.
const TransitMax = 2 * time.Minute

// AfterTransit is the body of a stop task that first waits for messages between this node and others, and then finishes
// its work. phase is the time for the task. The context of await ends when progress has stood still for half of that time.
// If await takes longer than that half, the shutdown waits beyond the phase, and finish gets another half.
func AfterTransit(
	ctx context.Context, sys *actor.System, phase time.Duration, progress func() uint64,
	await func(context.Context), finish func(context.Context) error,
) error {
	clock := sys.Clock()
	var over actor.Latch
	defer over.Open()
	hold := clock.AfterFunc(phase*6/10, func() { sys.HoldStop(&over, "messages are still on their way between this node and others") })
	waiting, limit := within(clock, TransitMax)
	idle := Idle(clock, max(phase/2, 1), progress)(func() { waiting.End(context.DeadlineExceeded) })
	await(waiting)
	idle.Stop()
	limit.Stop()
	if hold.Stop() {
		return finish(ctx)
	}
	extended, limit := within(clock, phase/2)
	defer limit.Stop()
	return finish(extended)
}

// within returns a context that ends after d, unless the timer is stopped.
func within(clock actor.Clock, d time.Duration) (*ending.Context, actor.Timer) {
	ctx := ending.WithDeadline(clock.Now().Add(d))
	return ctx, clock.AfterFunc(d, func() { ctx.End(context.DeadlineExceeded) })
}
