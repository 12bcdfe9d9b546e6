package singleton

import (
	"math"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/transit"
	"github.com/troupe-go/troupe/internal/warm"
)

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

// receiveSuccession handles the messages of both ends of a succession.
func (m *manager) receiveSuccession(ctx *actor.Context) {
	switch msg := ctx.Message().(type) {
	case unhandled:
		m.front.moved.Add(1)
		m.proxy.inherit(ctx, envelope{msg: access.Turn(ctx).Carry(msg.Msg), from: asker.Peek(ctx)})
	case succession:
		if !m.core.HasRun() { // else the state is older than that of this node's instance
			m.predecessor = &msg
		}
		ctx.Reply(true)
	case passOn:
		m.passOn(ctx, msg)
	case successionEnded:
		m.succeeded(ctx, msg.err)
	case successionDue:
		m.succeeded(ctx, actor.ErrTimeout)
	}
}

// newUnsent returns the queue for the messages that an instance leaves behind. Nothing bounds the queue: the messages
// only move there from the instance's mailbox.
func (m *manager) newUnsent(ctx *actor.Context) *forward.Queue[envelope] {
	sys, self := ctx.System(), ctx.Self()
	return forward.New(forward.Config[envelope]{
		System: sys, Max: math.MaxInt, Admitted: true,
		Drop: func(e envelope, reason actor.DropReason) error {
			sys.Drop(self, e.msg, e.from, reason)
			return &actor.DeadLetterError{Reason: reason}
		},
	})
}

// canHandOverBuffer reports whether a host without an instance has something for its successor. If that successor hasn't
// answered the pause, it may be dead, so the buffer waits for the next instance instead.
func (m *manager) canHandOverBuffer() bool {
	next, _, ok := m.core.Successor()
	return ok && !slices.Contains(m.core.Pausing(), next) && (m.proxy.buffer.Len() > 0 || m.postponed.State != nil)
}

func (m *manager) handOverBuffer(ctx *actor.Context) {
	if m.leasing {
		m.release(ctx) // a late grant must not start an instance
	}
	next, direct, _ := m.core.Successor()
	if !direct {
		m.postponed.State = nil
	}
	m.sendUnhandled(ctx, m.proxy.buffer.Remove(nil), passOn{next, m.postponed})
}

// sendUnhandled sends messages to the successor as fast as the connection takes them, and then the succession.
func (m *manager) sendUnhandled(ctx *actor.Context, messages []envelope, then passOn) {
	m.succeeding = true
	self, to := ctx.Self(), managerAt(ctx.System(), then.successor, m.name)
	for _, e := range messages {
		_, _ = m.unsent.Push(e, false) // there is always room
	}
	m.unsent.Open(func(e envelope, _ bool) (*actor.Latch, error) {
		return actor.TellOrRetry(to, e.wrapped(func(msg any) any { return unhandled{carried{msg}} }), e.from, true)
	})
	if sent := m.unsent.Barrier(); sent.IsOpen() {
		m.passOn(ctx, then)
	} else {
		sent.Notify(func() { resume(self, then) })
	}
}

// passOn sends the succession, and waits for the answer.
func (m *manager) passOn(ctx *actor.Context, p passOn) {
	self, to := ctx.Self(), managerAt(ctx.System(), p.successor, m.name)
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
	m.confirmation, m.successionRead = &answer, actor.Receipt(to)
	m.awaitConfirmation(ctx)
}

// awaitConfirmation starts the time for the successor's answer anew.
func (m *manager) awaitConfirmation(ctx *actor.Context) {
	ctx.AfterKey(successionDue{}, max(warm.Timeout, m.silence), successionDue{})
}

// succeeded lets the successor start, whether it has confirmed the succession or not.
func (m *manager) succeeded(ctx *actor.Context, err error) {
	if !m.succeeding {
		return
	}
	if err != nil {
		ctx.Log().Warn().Str("singleton", m.name).Err(err).Msg("the next node hasn't confirmed the state and the unhandled messages of the instance")
	}
	m.endSuccession()
	m.core.Stopped(ctx.Now())
}

// endSuccession stops waiting for the successor, and closes the request.
func (m *manager) endSuccession() {
	if m.confirmation != nil {
		m.confirmation.Fail(actor.ErrStopped)
	}
	m.succeeding, m.confirmation, m.successionRead = false, nil, nil
}
