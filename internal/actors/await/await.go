package await

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Sleep waits for d. If ctx ends first, Sleep returns the error of [actor.System.Wait].
func Sleep(ctx context.Context, sys *actor.System, d time.Duration) error {
	return Wake(ctx, sys, &actor.Latch{}, d)
}

// Wake is like [Sleep], but returns early if the latch wake opens. It opens wake itself after d, so
// wake must not be used for anything else.
func Wake(ctx context.Context, sys *actor.System, wake *actor.Latch, d time.Duration) error {
	defer sys.Clock().AfterFunc(d, func() { wake.Open() }).Stop()
	return sys.Wait(ctx, wake)
}

// Within waits until l opens, for at most d or until ctx ends. It reports whether l is open.
func Within(ctx context.Context, sys *actor.System, l *actor.Latch, d time.Duration) bool {
	var wake actor.Latch
	l.Notify(func() { wake.Open() })
	_ = Wake(ctx, sys, &wake, d) // only the state of l matters
	return l.IsOpen()
}

// Limit is like context.WithTimeout, but measures d on the clock of sys.
func Limit(parent context.Context, sys *actor.System, d time.Duration) (_ context.Context, cancel func()) {
	ctx := ending.New()
	timer := sys.Clock().AfterFunc(d, func() { ctx.End(fmt.Errorf("%w (%v)", actor.ErrTimeout, d)) })
	stop := ending.AfterFuncOn(parent, sys.Executor(), func() { ctx.End(context.Cause(parent)) })
	return ctx, func() {
		timer.Stop()
		stop()
		ctx.End(context.Canceled)
	}
}
