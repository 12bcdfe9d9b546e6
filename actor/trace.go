package actor

import "github.com/troupe-go/troupe/internal/wire"

// Trace is the trace context of a message. It identifies the larger operation that the
// message is part of, so that tools can connect what happens on many nodes. The runtime
// doesn't interpret it; the value of the traceparent header of W3C Trace Context is a
// good choice. Empty means no trace, and so does a trace of more than 255 bytes.
//
// Whatever an actor sends while it handles a message carries the trace of that message,
// on this node and on others. This covers [Context.Tell], [Context.Reply],
// [Context.Forward], asks, stashed messages, timers that tick once, and the functions of
// [AskThen] and [Go]. Outside of actors, start a trace with [WithTrace]. Messages without
// a trace cost nothing extra.
type Trace string

// traced is a message with its trace, in transit.
type traced = wire.Traced

// WithTrace wraps msg so that it arrives with a trace. Pass the result to a [PID], with
// [Ref.Tell] and similar methods, or to [AskAs]. The receiver sees msg itself. An empty
// trace removes the existing one.
func WithTrace(msg any, t Trace) any {
	if m, ok := msg.(*traced); ok {
		msg = m.Msg
	}
	if t == "" || len(t) > wire.TraceMax {
		return msg
	}
	return &traced{Msg: msg, Trace: string(t)}
}

// traceOf returns the message and the trace that [WithTrace] has combined.
func traceOf(msg any) (plain any, t Trace) {
	plain, trace := wire.Untrace(msg)
	return plain, Trace(trace)
}

// untraced returns the message without its trace.
func untraced(msg any) any {
	plain, _ := wire.Untrace(msg)
	return plain
}

// Trace returns the trace of the message that is being handled, or the one set by
// [Context.SetTrace].
func (c *Context) Trace() Trace {
	c.onTurn()
	if c.cell.x == nil {
		return ""
	}
	return c.cell.x.trace
}

// SetTrace replaces the trace of messages that the actor sends until it has handled the
// current message, for example with the trace of a new span. Empty means no trace.
func (c *Context) SetTrace(t Trace) {
	c.onTurn()
	if len(t) > wire.TraceMax {
		t = ""
	}
	if t != "" || c.cell.x != nil {
		c.cell.extras().trace = t
	}
}

// carry adds the current trace to a message that the actor sends.
func (c *Context) carry(msg any) any {
	if x := c.cell.x; x != nil && x.trace != "" {
		return x.trace.on(msg)
	}
	return msg
}

// on adds the trace to a message, unless the message already has one.
func (t Trace) on(msg any) any {
	if _, own := msg.(*traced); own {
		return msg
	}
	return &traced{Msg: msg, Trace: string(t)}
}

// arrive unwraps a message that is about to be handled and makes its trace the current
// one.
func (c *cell) arrive(msg any) any {
	m, ok := msg.(*traced)
	if ok {
		c.extras().trace = Trace(m.Trace)
		return m.Msg
	}
	if c.x != nil && c.x.trace != "" {
		c.x.trace = ""
	}
	return msg
}
