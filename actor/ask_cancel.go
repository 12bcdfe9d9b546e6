package actor

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Causes of the end of work that follows its caller.
var (
	errCallerCancelled = fmt.Errorf("%w, because the asker has given up", ErrCancelled)
	errCallerTimedOut  = fmt.Errorf("%w, because the asker's deadline has passed (%w)", ErrCancelled, context.DeadlineExceeded)
)

// cancellation returns the context that ends when the asker gives up before its deadline.
func (c *askRecord) cancellation() *ending.Context {
	if opaque.Load(&c.cancelled) == nil {
		opaque.CompareAndSwap(&c.cancelled, nil, ending.New())
	}
	return opaque.Load(&c.cancelled)
}

// giveUp ends the ask on behalf of the asker, and tells whoever works for it.
func (r *reply) giveUp(err error) {
	_, late := err.(*timeoutError) // all nodes know the deadline
	if r.decide(nil, err) && !late {
		cancelAsk(&r.process)
	}
}

// cancelAsk passes the cancellation of an ask to the work on this node, and after its request.
func cancelAsk(ask *process) {
	a := askScopeOf(ask)
	if a == nil {
		return
	}
	a.askRecord.cancellation().End(errCallerCancelled)
	if at := a.askRecord.at.Load(); at != nil {
		sendNotice(at, askCancelled{ask: ask.t.location()})
	}
	r, local := ask.t.(*reply)
	if !local || r.asked == nil {
		return
	}
	if v, virtual := r.asked.t.(*virtualTarget); virtual && v.ref.Traits().Canceller != nil {
		v.ref.Traits().Canceller.CancelAsk(PID{p: ask})
	}
}

// followCaller calls cancel if the asker gives up or times out before it has its answer. asker may be nil, or no ask.
func followCaller(asker *process, cancel func(cause error)) (stop func()) {
	a := askScopeOf(asker)
	if a == nil || isAnswered(asker) {
		return func() {}
	}
	unlessAnswered := func(cause error) func() {
		return func() {
			if !isAnswered(asker) {
				cancel(cause)
			}
		}
	}
	clock := asker.sys.clock
	timer := clock.AfterFunc(max(a.deadline.Sub(clock.Now()), 0), unlessAnswered(errCallerTimedOut))
	forget := ending.AfterFunc(a.askRecord.cancellation(), unlessAnswered(errCallerCancelled))
	return func() {
		timer.Stop()
		forget()
	}
}

// OnCancel implements handle.Asks.
func (runtimeOf) OnCancel(asker PID, f func()) {
	if a := askScopeOf(asker.p); a != nil {
		ending.AfterFunc(a.askRecord.cancellation(), f)
	}
}
