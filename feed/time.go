package feed

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/internal/actors/await"
)

// limit returns a child context of parent that times out after d on the actor system's clock.
func (s *shared) limit(parent context.Context, d time.Duration) (_ context.Context, cancel func()) {
	return await.Limit(parent, s.sys, d)
}

// sleep waits for d. It returns false if ctx is done first.
func (s *shared) sleep(ctx context.Context, d time.Duration) bool {
	return await.Sleep(ctx, s.sys, d) == nil && ctx.Err() == nil
}
