package singleton

import (
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/transit"
	"github.com/troupe-go/troupe/internal/warm"
)

// transfer sends what an instance has left behind to the next host. It runs on the turn of the manager.
type transfer struct {
	of         *setup
	succeeding bool // the instance has stopped, and the successor hasn't answered yet

	unsent *forward.Queue[envelope] // unhandled messages that wait for the connection to the successor

	confirmation   *actor.Promise // takes the successor's answer; nil: none is expected
	successionRead *actor.Latch   // opens when the successor's node has the succession; nil: none is on its way

}

// passOn makes the manager send the succession, because the unhandled messages of its instance have left.
type passOn struct {
	successor membership.Node
	last      succession
}

// Messages about the answer to a succession.
type (
	successionEnded struct{ err error }
	// successionDue says that the answer hasn't come, and nothing has moved lately.
	successionDue struct{}
)

// newUnsent returns the queue for the messages that an instance leaves behind. Nothing bounds the queue: the messages
// only move there from the instance's mailbox.
func newUnsent(ctx *actor.Context) *forward.Queue[envelope] {
	sys, self := ctx.System(), ctx.Self()
	return forward.New(forward.Config[envelope]{
		System: sys, Max: math.MaxInt, Admitted: true,
		Drop: func(e envelope, reason actor.DropReason) error {
			sys.Drop(self, e.msg, e.from, reason)
			return &actor.DeadLetterError{Reason: reason}
		},
	})
}

// sendUnhandled sends messages to the successor as fast as the connection takes them, and then the succession.
func (t *transfer) sendUnhandled(ctx *actor.Context, messages []envelope, then passOn) {
	t.succeeding = true
	self, to := ctx.Self(), managerAt(ctx.System(), then.successor, t.of.name)
	for _, e := range messages {
		_, _ = t.unsent.Push(e, false) // there is always room
	}
	t.unsent.Open(func(e envelope, _ bool) (*actor.Latch, error) {
		return actor.TellOrRetry(to, e.wrapped(func(msg any) any { return unhandled{carried{msg}} }), e.from, true)
	})
	if sent := t.unsent.Barrier(); sent.IsOpen() {
		t.passOn(ctx, then)
	} else {
		sent.Notify(func() { resume(self, then) })
	}
}

// passOn sends the succession, and waits for the answer.
func (t *transfer) passOn(ctx *actor.Context, p passOn) {
	self, to := ctx.Self(), managerAt(ctx.System(), p.successor, t.of.name)
	sys := ctx.System()
	answer := sys.Promise(transit.Max, func(v any, err error) {
		if f, failed := v.(actor.Failure); failed {
			err = f.Err
		}
		if !sys.Stopped().IsOpen() {
			self.Tell(successionEnded{err})
		}
	})
	ctx.TellFrom(to, p.last, answer)
	t.confirmation, t.successionRead = &answer, actor.Receipt(to)
	t.awaitConfirmation(ctx)
}

// awaitConfirmation starts the time for the successor's answer anew.
func (t *transfer) awaitConfirmation(ctx *actor.Context) {
	ctx.AfterKey(successionDue{}, max(warm.Timeout, t.of.silence), successionDue{})
}

// endSuccession stops waiting for the successor, and closes the request.
func (t *transfer) endSuccession() {
	if t.confirmation != nil {
		t.confirmation.Fail(actor.ErrStopped)
	}
	t.succeeding, t.confirmation, t.successionRead = false, nil, nil
}
