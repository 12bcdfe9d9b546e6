package feed

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/await"
)

// limit returns a context that ends with parent, or after d on the system's clock.
func (s *shared) limit(parent context.Context, d time.Duration) (_ context.Context, cancel func()) {
	ctx := ending.New()
	timer := s.sys.Clock().AfterFunc(d, func() { ctx.End(fmt.Errorf("%w (%v)", actor.ErrTimeout, d)) })
	stop := ending.AfterFuncOn(parent, s.sys.Executor(), func() { ctx.End(context.Cause(parent)) })
	return ctx, func() {
		timer.Stop()
		stop()
		ctx.End(context.Canceled)
	}
}

// sleep waits for d, and reports whether ctx has lasted.
func (s *shared) sleep(ctx context.Context, d time.Duration) bool {
	return await.Sleep(ctx, s.sys, d) == nil && ctx.Err() == nil
}
