package actor

import (
	"context"

	"github.com/troupe-go/troupe/internal/base/overload"
)

const errPortShare shedError = "the requests that wait for this receiver hold their share of the HTTP port; " +
	"to let more requests wait, raise GOMEMLIMIT, or http.connectionsMax and http.requestsMax"

// askForCaller is askOutside while the HTTP port is busy. If ctx derives from a request, the port counts the ask, and may refuse it.
func (s *System) askForCaller(ctx context.Context, to *process, msg any, term askTerm) (any, error) {
	caller, ofRequest := ctx.Value(overload.CallerKey{}).(overload.Caller)
	if !ofRequest {
		return s.askOutside(ctx, to, msg, term)
	}
	receiver := soleReceiver(to, msg)
	if receiver == nil {
		return s.askOutside(ctx, to, msg, term)
	}
	if caller.BeginAsk(receiver) {
		defer caller.EndAsk(receiver)
		return s.askOutside(ctx, to, msg, term)
	}
	if stats := askStatsOf(to); stats != nil {
		stats.Fail()
	}
	s.dropBecause(PID{p: to}, msg, PID{}, DropOverloaded, errPortShare)
	return nil, &DeadLetterError{Reason: DropOverloaded, Cause: errPortShare}
}

// soleReceiver returns the ref of the one actor or entity that gets a message. It returns nil for a router, which stands for a whole service.
func soleReceiver(to *process, msg any) *process {
	if to == nil {
		return nil
	}
	t, virtual := to.t.(*virtualTarget)
	if !virtual {
		return to
	}
	switch traits := t.ref.Traits(); {
	case traits.Picker != nil:
		return nil
	case traits.ByMessage:
		return traits.Locator.LocalActor(untraced(msg)).p
	}
	return to
}
