package ending

import (
	"context"
	"time"
)

type timeLimitKey struct{}

type limit struct {
	now func() time.Time
	end time.Time
}

// WithTimeLimit returns a context that records a time limit of d, measured with the clock function
// now. If ctx already records an earlier limit, it returns ctx. The limit is only information for
// [TimeLeft]; it doesn't cancel the context.
func WithTimeLimit(ctx context.Context, now func() time.Time, d time.Duration) context.Context {
	if outer, ok := ctx.Value(timeLimitKey{}).(limit); ok && outer.end.Sub(outer.now()) < d {
		return ctx
	}
	return context.WithValue(ctx, timeLimitKey{}, limit{now, now().Add(d)})
}

// TimeLeft returns the time until the recorded limit or the deadline of ctx, whichever is first. It
// returns false if ctx has neither.
func TimeLeft(ctx context.Context, now time.Time) (time.Duration, bool) {
	deadline, hasDeadline := ctx.Deadline()
	l, hasLimit := ctx.Value(timeLimitKey{}).(limit)
	switch {
	case hasDeadline && hasLimit:
		return min(deadline.Sub(now), l.end.Sub(l.now())), true
	case hasDeadline:
		return deadline.Sub(now), true
	case hasLimit:
		return l.end.Sub(l.now()), true
	}
	return 0, false
}
