package actor

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// These errors are the cancellation causes of work that was started with WorkOptions.FollowCaller.
var (
	errCallerCancelled = fmt.Errorf("%w, because the asker has given up", ErrCancelled)
	errCallerTimedOut  = fmt.Errorf("%w, because the asker's deadline has passed (%w)", ErrCancelled, context.DeadlineExceeded)
)

// cancellation returns a context that is cancelled if the asker gives up before its deadline. The
// first call creates the context.
func (c *askRecord) cancellation() *ending.Context {
	if concurrent.Load(&c.cancelled) == nil {
		concurrent.CompareAndSwap(&c.cancelled, nil, ending.New())
	}
	return concurrent.Load(&c.cancelled)
}

// giveUp fails the ask with err because the asker has stopped waiting. Unless err is a timeout, it
// also propagates the cancellation to the work that was started for the request.
func (r *reply) giveUp(err error) {
	_, late := err.(*timeoutError) // a timeout needs no cancellation: every node knows the deadline
	if r.decide(nil, err) && !late {
		cancelAsk(&r.process)
	}
}

// cancelAsk cancels the work that was started on this node for ask with WorkOptions.FollowCaller.
// It also passes the cancellation on to the node to which the request was sent, and calls the
// functions that were registered with OnCancel.
func cancelAsk(ask *process) {
	a := askScopeOf(ask)
	if a == nil {
		return
	}
	a.askRecord.cancellation().End(errCallerCancelled)
	if at := a.askRecord.at.Load(); at != nil {
		sendNotice(at, askCancelled{ask: ask.t.location()})
	}
}

// followCaller arranges for cancel to be called if asker gives up or times out before it is
// answered. Calling stop undoes the arrangement. followCaller does nothing if asker is nil or isn't
// an ask.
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
