package actor

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/internal/base/overload"
)

const errPortShare shedError = "the requests that wait for this receiver hold their share of the HTTP port; " +
	"to let more requests wait, raise GOMEMLIMIT, or http.connectionsMax and http.requestsMax"

// askForCaller is askOutside while the HTTP port is busy. If ctx derives from a request, the port counts the ask, and may refuse it.
func (s *System) askForCaller(ctx context.Context, to *process, msg any, now time.Time, wait time.Duration) (any, error) {
	caller, ofRequest := ctx.Value(overload.CallerKey{}).(overload.Caller)
	if !ofRequest {
		return s.askOutside(ctx, to, msg, now, wait)
	}
	if caller.BeginAsk(to) {
		defer caller.EndAsk(to)
		return s.askOutside(ctx, to, msg, now, wait)
	}
	if stats := askStatsOf(to); stats != nil {
		stats.Fail()
	}
	s.dropBecause(PID{p: to}, msg, PID{}, DropOverloaded, errPortShare)
	return nil, &DeadLetterError{Reason: DropOverloaded, Cause: errPortShare}
}
