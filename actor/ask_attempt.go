package actor

import (
	"errors"

	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/handle"
)

// Components hold back the requests for a node that doesn't answer, and repeat some requests that such a node had got.
// This file keeps the errors of those asks truthful.

// localAsk returns the ask behind a ref if that is an ask of this system, and otherwise nil.
func localAsk(asker PID) *reply {
	if asker.p == nil {
		return nil
	}
	r, _ := asker.p.t.(*reply)
	return r
}

// Withhold implements handle.Asks.
func (runtimeOf) Withhold(asker PID) *askstate.Ticket {
	r := localAsk(asker)
	if r == nil || !r.askRecord.Load().IsUntouched() {
		return nil
	}
	if s := r.state.Load(); s != nil && s.ticket.IsWaiting() { // another copy of the request waits too
		r.askRecord.note(askstate.Untrack)
		return nil
	}
	ticket := &askstate.Ticket{}
	r.update(func(s *scopeState) { s.ticket = ticket })
	return ticket
}

// SetRepeated implements handle.Asks.
func (runtimeOf) SetRepeated(asker PID) {
	if r := localAsk(asker); r != nil {
		r.update(func(s *scopeState) { s.repeated = true })
	}
}

// truthful returns an error of the ask in a form that claims as much as is known about the request, and no more.
func (r *reply) truthful(err error) error {
	s := r.state.Load()
	switch {
	case s == nil:
	case s.repeated && looksRefused(err):
		return askoutcome.Handled(err)
	case !s.repeated && errors.Is(err, ErrTimeout) && r.askRecord.Load().IsUntouched() && s.ticket.Withdraw():
		return askoutcome.Unsent(err)
	}
	return r.askRecord.truthful(err)
}

// OnEnd implements handle.Asks.
func (runtimeOf) OnEnd(asker PID, f func()) {
	if r := localAsk(asker); r != nil {
		r.gate.Notify(f)
	}
}

// attempt stands in for an ask as the sender of one copy of its request. It has no timer, because its ask has one.
type attempt struct {
	reply
	ask     *reply
	repeats func(failure error, lost bool) bool
}

// NewAttempt implements handle.Asks.
func (runtimeOf) NewAttempt(asker PID, repeats func(failure error, lost bool) bool) handle.Attempt[PID] {
	ask := localAsk(asker)
	if ask == nil {
		return nil
	}
	a := &attempt{ask: ask, repeats: repeats}
	a.begin(ask.sys, nil, askTerm{deadline: ask.deadline, wait: ask.timeLimit})
	a.origin, a.onEnd = ask.origin, a.ended
	a.state.Store(&scopeState{onFailure: ask.noteFailure})
	before := ask.askRecord.Load()
	if before.IsHandled() {
		a.askRecord.note(askstate.HandleRemotely)
	}
	if before.Location() == askstate.Untracked {
		a.askRecord.note(askstate.Untrack)
	}
	if p := ask.permit(); p != nil {
		p.EndWait() // as for any request that leaves this node
	}
	return a
}

// ended passes the outcome on to the ask, unless the request will be repeated.
func (a *attempt) ended(w *worker) {
	a.sys.temps.remove(&a.reply)
	value, err := a.result()
	failure, answer := err, any(Failure{})
	if err == nil {
		answer = value
	}
	if f, failed := value.(Failure); failed {
		failure = f.cause()
	}
	if failure != nil && a.repeats(failure, isLost(err)) {
		return
	}
	a.ask.noteAnswer(a.sys, answer)
	if err == nil {
		a.ask.askRecord.note(askstate.Answer)
	}
	a.ask.decideBy(w, value, err)
}

// isLost reports whether this node has ended an ask because the node of its request is gone or out of reach.
func isLost(err error) bool {
	if letter, dead := errors.AsType[*DeadLetterError](err); dead {
		return letter.Reason == DropQuarantined || letter.Reason == DropUnreachable
	}
	_, abandoned := err.(*abandonedError) // the failure of a handler comes as an answer
	return abandoned
}

// Sender implements handle.Attempt.
func (a *attempt) Sender() PID { return PID{p: &a.process} }

// Close implements handle.Attempt.
func (a *attempt) Close() (wasOpen bool) {
	wasOpen = a.gate.won.CompareAndSwap(false, true)
	if wasOpen {
		a.sys.temps.remove(&a.reply)
	}
	return wasOpen
}

// FollowAsk implements handle.Attempt.
func (a *attempt) FollowAsk() {
	failed, unanswered := a.ask.outcome.(noReply)
	_, late := failed.err.(*timeoutError) // all nodes know the deadline
	if a.Close() && unanswered && !late && failed.err != errSystemEnded {
		cancelAsk(&a.process)
	}
}
