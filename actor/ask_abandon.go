package actor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/wire"
)

// abandonedError is the error of an ask whose answer can't come any more. It matches the same errors as a timeout, which is
// how such an ask ends if nobody notices. It has its cause only as text, so that the asker doesn't mistake the failure of an
// actor for the outcome of its request.
type abandonedError struct {
	cause    string
	panicked *PanicError // nil unless a panic is the cause
}

const abandonedPrefix = "no answer can come, and the request is perhaps done: "

func (e *abandonedError) Error() string { return abandonedPrefix + e.cause }

func (e *abandonedError) Unwrap() []error {
	all := []error{ErrTimeout, context.DeadlineExceeded}
	if e.panicked != nil {
		all = append(all, e.panicked)
	}
	return all
}

// maxHookWait is how long the failure of an ask waits for the supervisor, and for a hook that may answer instead.
const maxHookWait = 500 * time.Millisecond

// orphan is an ask whose handler has failed without an answer.
type orphan struct {
	ask     *process
	handler askstate.Handler
	err     *abandonedError
	timer   Timer
}

// abandonAsk ends the ask of the current message, whose handler has failed. inCallback says that the handler was a continuation.
//
// The ask stays open if the request was passed on, or if the failed turn is the first one and has taken a Responder or read the
// sender. The ask waits for the supervisor's decision if the actor has a hook, which may answer, or work, which goes on after a Resume.
func (c *cell) abandonAsk(failure error, inCallback bool) {
	a := askScopeOf(c.from)
	if a == nil {
		return
	}
	c.endForward()
	o := &orphan{ask: c.from, handler: c.asHandler()}
	o.err = &abandonedError{cause: "its handler has failed"}
	c.sys.contain("describing a failure", func() { o.err.describe(failure) }) // the methods of failure are user code
	s := a.askRecord.Load()
	staysOpen := !s.EndsWith(o.handler) || s.Location() == askstate.Lent && !inCallback
	waitsForSupervisor := c.accepted > 0 || hasEndHook(c.actor)
	if staysOpen || waitsForSupervisor || s.Forwarders() > 0 {
		reportCause(o.ask, o.err.cause)
	}
	if staysOpen {
		return
	}
	if !waitsForSupervisor {
		o.fail()
		return
	}
	o.timer = c.sys.clock.AfterFunc(maxHookWait, o.fail)
	c.rareExtras().orphan = o
}

func (e *abandonedError) describe(failure error) {
	e.cause = fmt.Sprintf("%s: %v", e.cause, failure)
	if p, panicked := errors.AsType[*PanicError](failure); panicked {
		e.panicked = &PanicError{Value: fmt.Sprint(p.Value), Stack: p.Stack}
	}
}

func hasEndHook(a Actor) bool {
	switch hooks(a).(type) {
	case PreRestarter, PostStopper:
		return true
	}
	return false
}

// settleOrphan is called when the supervisor's decision has been carried out. mayAnswer says that work of the actor goes on.
func (x *extras) settleOrphan(mayAnswer bool) {
	if x.rare == nil || x.rare.orphan == nil {
		return
	}
	o := x.rare.orphan
	x.rare.orphan = nil
	o.timer.Stop()
	if !mayAnswer {
		o.fail()
	}
}

// fail ends the ask, as soon as no handler runs that has forwarded the request and may still answer. It is safe on every goroutine.
func (o *orphan) fail() {
	a := askScopeOf(o.ask)
	a.update(func(s *scopeState) { s.orphan = o })
	_, after := a.askRecord.Apply(askstate.Fail, askstate.Nobody)
	if after.IsFailureDue() {
		o.end()
	}
}

// endForward is called when a handler has ended that may have forwarded the current message.
func (c *cell) endForward() {
	if !c.response.has(forwarded) {
		return
	}
	c.response &^= forwarded
	before, after := track(c.from, askstate.EndForward, askstate.Nobody)
	if after.IsFailureDue() && before != after { // the forward of a hook may have been counted for another ask
		askScopeOf(c.from).state.Load().orphan.end()
	}
}

// end ends the ask now, unless it has ended or has another holder by now.
func (o *orphan) end() {
	a := askScopeOf(o.ask)
	before, _ := a.askRecord.Apply(askstate.Abandon, o.handler)
	if !before.EndsWith(o.handler) || before.IsAnswered() || !o.ask.sys.clock.Now().Before(a.deadline) {
		return
	}
	if r, local := o.ask.t.(*reply); local && r.gate.won.Load() {
		return
	}
	if t, remote := o.ask.t.(*remoteTarget); remote && lacksNotices(t.link) {
		return // that node can't tell whether it has sent the request to other actors too
	}
	_ = o.ask.t.deliver(envelope{msg: Failure{Err: o.err}}) // a drop has been counted
}

// abandonAsk ends the ask for which a continuation would have run, if a failure has ended the incarnation. The caller runs the
// actor's turn, or the actor has stopped.
func (k *continuation) abandonAsk() {
	a := askScopeOf(k.from)
	if a == nil || k.ctx == nil {
		return
	}
	c := k.ctx.cell
	restarted := c.phase != stopped && c.incarnation != k.incarnation
	stoppedByFailure := c.phase == stopped && c.x != nil && c.x.cause != nil
	o := &orphan{ask: k.from, handler: askstate.HandlerOf(c.id, k.incarnation)}
	if s := a.askRecord.Load(); (restarted || stoppedByFailure) && s.EndsWith(o.handler) && s.Location() == askstate.Held {
		o.err = &abandonedError{cause: "the actor has failed on another message, which has cancelled the work for the request"}
		o.fail()
	}
}

// errNodeGone is why an ask has no answer although its request was sent.
var errNodeGone = errors.New("its node is gone, and may have handled the request")

// abandonAsks ends the asks whose requests are on a node that is gone.
func (s *System) abandonAsks(node nodeKey, end wire.NodeEnd) {
	for _, p := range s.temps.named() {
		r, isAsk := p.t.(*reply)
		if !isAsk {
			continue
		}
		at := r.askRecord.at.Load()
		tracked := at != nil && r.askRecord.holder() != askstate.Untracked
		isThere := tracked && at.loc.Addr == node.addr && (at.loc.UID == node.uid || at.loc.UID == 0 && end.NothingWaits)
		unmoved := at != nil && at.link != nil || !end.ReportsMoves
		switch {
		case r.isAddressedTo(node) && (isThere || unmoved):
			r.decide(nil, &DeadLetterError{Reason: DropUnreachable, Cause: errNodeGone})
		case isThere && end.ReportsMoves:
			r.decide(nil, &abandonedError{cause: fmt.Sprintf("node %s, which had the request, is gone", node.addr)})
		}
	}
}

// isAddressedTo reports whether the asker has used the ref of an actor on a node.
func (r *reply) isAddressedTo(node nodeKey) bool {
	if r.asked == nil {
		return false
	}
	there, remote := r.asked.t.(*remoteTarget)
	return remote && there.loc.Addr == node.addr && there.loc.UID == node.uid
}
