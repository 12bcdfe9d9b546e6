package actor

import (
	"context"

	"github.com/troupe-go/troupe/internal/load/overload"
)

const errPortShare shedError = "the requests that wait for this receiver hold their share of the HTTP port; " +
	"to let more requests wait, raise GOMEMLIMIT, or http.connectionsMax and http.requestsMax"

// askForCaller wraps askOutside while the node's HTTP port is busy. If ctx belongs to an HTTP
// request, the ask is counted for its receiver, and is refused if the requests waiting for that
// receiver already use their share of the port's capacity.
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

// soleReceiver returns the single actor or entity that would receive msg if it were sent to the ref
// to. It returns nil for a router, which spreads messages over many actors.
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
