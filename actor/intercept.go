package actor

import "slices"

// Intercept is the spawn option for a function that sees each message before the actor
// does, whatever the actor's current behaviour. It can log, measure, change or refuse
// messages. It passes one on by calling next, with the same message or another one. If it
// doesn't call next, the actor never sees the message.
//
// If there are several, the first is the outermost. They run on the actor's turn, and if
// one fails, the actor fails. They also see the signals that the actor asked for, but not
// its life-cycle hooks.
type Intercept func(ctx *Context, msg any, next func(msg any))

func (i Intercept) applySpawn(o *options) { o.intercept = append(o.intercept, i) }

type intercepted struct {
	Actor
	receive func(*Context)
}

func (i *intercepted) Receive(ctx *Context) { i.receive(ctx) }

func (i *intercepted) inner() any { return hooks(i.Actor) }

// intercept puts the interceptors in front of a, if there are any.
func (c *cell) intercept(a Actor) Actor {
	if len(c.spec.intercept) == 0 {
		return a
	}
	return &intercepted{Actor: a, receive: c.around(a.Receive)}
}

// around puts the interceptors in front of a behaviour. It builds the chain once, so that
// messages cost no allocation.
func (c *cell) around(receive func(*Context)) func(*Context) {
	layers := c.spec.intercept
	if len(layers) == 0 {
		return receive
	}
	current := &c.ctx // Context of the message being handled
	next := func(msg any) {
		c.msg = msg
		receive(current)
	}
	for _, layer := range slices.Backward(layers) {
		inner := next
		next = func(msg any) { layer(current, msg, inner) }
	}
	return func(ctx *Context) {
		current = ctx
		next(c.msg)
		current = &c.ctx // drop the reference, so that the ask can be garbage collected
	}
}
