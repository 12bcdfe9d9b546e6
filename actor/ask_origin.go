package actor

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// askHandler is a [Handler] of Troupe's own that has to know which actor waits for an answer.
type askHandler interface {
	// DeliverAsk is Deliver for the request of an ask. If an actor of this node asks, in its turn or in a function
	// given to [Go], origin has its PID under lifecycle.OriginKey. trace may be empty.
	DeliverAsk(msg any, from PID, trace Trace, origin context.Context) error
}

// deliverAsk delivers a request without waiting for a connection.
func (p *process) deliverAsk(env envelope, origin context.Context) error {
	if v, ok := p.t.(*virtualTarget); ok {
		if h, ok := v.handler.(askHandler); ok {
			msg, trace := traceOf(env.msg)
			return h.DeliverAsk(msg, PID{p: env.from}, trace, origin)
		}
	}
	return p.t.deliver(env)
}

// sendAsk sends a request on the actor's turn. It doesn't wait for room in the buffer of a virtual ref.
func (c *cell) sendAsk(to *process, msg any, r *reply) {
	if v, ok := to.t.(*virtualTarget); ok && v.pickingHandler == nil {
		_ = to.deliverAsk(envelope{msg: c.ctx.carry(msg), from: &r.process}, originOf{c}) // a drop fails the ask
		return
	}
	c.ctx.send(PID{p: to}, msg, &r.process)
}

// originOf is a context with nothing but the value of lifecycle.OriginKey. It is one word, and so needs no allocation.
type originOf struct{ c *cell }

func (originOf) Deadline() (time.Time, bool) { return time.Time{}, false }
func (originOf) Done() <-chan struct{}       { return nil }
func (originOf) Err() error                  { return nil }

func (o originOf) Value(key any) any {
	if key == (lifecycle.OriginKey{}) {
		return PID{p: &o.c.process}
	}
	return nil
}

// localHandler is a [Handler] of Troupe's own that knows the actor on this node which gets a message.
type localHandler interface {
	// LocalActor returns that actor, or the zero ref if it doesn't run here.
	LocalActor(msg any) PID
}

// cellBehind returns the actor of this node that gets a message to a target, or nil if none is known.
func cellBehind(to target, msg any) *cell {
	switch t := to.(type) {
	case *cell:
		return t
	case *pathTarget:
		return cellBehind(t.find(), msg)
	case *virtualTarget:
		if h, ok := t.handler.(localHandler); ok {
			if p := h.LocalActor(untraced(msg)).p; p != nil {
				return cellBehind(p.t, msg)
			}
		}
	}
	return nil
}
