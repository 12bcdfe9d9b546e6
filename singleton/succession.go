package singleton

import (
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/internal/warm"
)

// transfer sends a stopped instance's unhandled messages and state to the next host. It is used
// only during the manager's turn.
type transfer struct {
	of *setup
	// transferring is set from the start of the transfer to the next host until that host
	// acknowledges it or the wait is abandoned.
	transferring bool

	unsent *forward.Queue[envelope] // unhandled messages that wait for the connection to the successor

	confirmation *actor.Promise // receives the next host's acknowledgement; nil if none is expected
	// successionRead opens when the final message of the transfer has arrived at the next host's
	// node. It is nil if that message hasn't been sent.
	successionRead *actor.Latch
}

// passOn notifies the singleton's manager that the stopped instance's unhandled messages have all
// been sent to the next host. The manager then sends the message in the field last, which carries
// the instance's state.
type passOn struct {
	successor membership.Node
	last      succession
}

// Messages that the manager sends to itself to end its wait for the next host's acknowledgement.
type (
	successionEnded struct{ err error }
	// successionDue is the timeout for the next host's acknowledgement of a transfer. It is
	// postponed while data is still being sent.
	successionDue struct{}
)

// newUnsent returns the queue in which a stopped instance's unhandled messages wait to be sent to
// the next host. The queue needs no limit, because the messages were already in memory, in the
// instance's mailbox.
func newUnsent(ctx *actor.Context) *forward.Queue[envelope] {
	sys, self := ctx.System(), ctx.Self()
	return forward.New(forward.Config[envelope]{
		System: sys, Max: math.MaxInt, Accepted: true,
		Drop: func(e envelope, reason actor.DropReason) error {
			sys.Drop(self, e.msg, e.from, reason)
			return &actor.DeadLetterError{Reason: reason}
		},
	})
}

// sendUnhandled sends messages to the next host as fast as the connection accepts them, followed by
// then.last, which carries the instance's state.
func (t *transfer) sendUnhandled(ctx *actor.Context, messages []envelope, then passOn) {
	t.transferring = true
	self, to := ctx.Self(), managerAt(ctx.System(), then.successor, t.of.name)
	for _, e := range messages {
		_, _ = t.unsent.Push(e, false) // can't fail: the queue is unbounded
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

// passOn sends the final message of the transfer to the next host, and starts the timeout for its
// acknowledgement.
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

// awaitConfirmation starts or restarts the timeout for the next host's acknowledgement.
func (t *transfer) awaitConfirmation(ctx *actor.Context) {
	ctx.AfterKey(successionDue{}, max(warm.Timeout, t.of.silence), successionDue{})
}

// endSuccession stops waiting for the next host's acknowledgement, and fails the promise that was
// to receive it.
func (t *transfer) endSuccession() {
	if t.confirmation != nil {
		t.confirmation.Fail(actor.ErrStopped)
	}
	t.transferring, t.confirmation, t.successionRead = false, nil, nil
}
