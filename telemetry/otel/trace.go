package oteltroupe

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/propagation"

	"github.com/troupe-go/troupe/actor"
)

// Trace converts the span context in ctx to a trace that [actor.WithTrace] can attach to a message.
// The result is empty if ctx has no span. Asks don't need Trace, because they read the span from
// their context.
func Trace(ctx context.Context) actor.Trace {
	var c carrier
	propagation.TraceContext{}.Inject(ctx, &c)
	return c.trace()
}

// traceMax is how long an [actor.Trace] may be, in bytes.
const traceMax = 255

// carrier holds the W3C Trace Context headers traceparent and tracestate. In an [actor.Trace], they
// are encoded as the traceparent, optionally followed by a space and the tracestate.
type carrier struct{ parent, state string }

func carrierOf(t actor.Trace) *carrier {
	parent, state, _ := strings.Cut(string(t), " ")
	return &carrier{parent, state}
}

// trace encodes c as an [actor.Trace]. It drops entries from the end of the tracestate until the
// result fits into traceMax bytes.
func (c *carrier) trace() actor.Trace {
	state := c.state
	for state != "" && len(c.parent)+1+len(state) > traceMax {
		state = state[:max(0, strings.LastIndexByte(state, ','))]
	}
	if state == "" {
		return actor.Trace(c.parent)
	}
	return actor.Trace(c.parent + " " + state)
}

func (c *carrier) Get(key string) string {
	switch key {
	case "traceparent":
		return c.parent
	case "tracestate":
		return c.state
	}
	return ""
}

func (c *carrier) Set(key, value string) {
	switch key {
	case "traceparent":
		c.parent = value
	case "tracestate":
		c.state = value
	}
}

func (c *carrier) Keys() []string { return []string{"traceparent", "tracestate"} }

func contextOf(t actor.Trace) context.Context {
	return propagation.TraceContext{}.Extract(context.Background(), carrierOf(t))
}

// sampled reports whether the sampled flag is set in t, which should begin with a W3C traceparent.
// For speed it inspects only one character, so the result is meaningless for a trace in another
// format.
func sampled(t actor.Trace) bool {
	const flags = len("00-0123456789abcdef0123456789abcdef-0123456789abcdef-0")
	return len(t) > flags && strings.IndexByte("13579bdf", t[flags]) >= 0
}

// unsampled is the context of a message whose trace isn't sampled. It also holds the message's
// span, so that both take one allocation. The trace is parsed only when the context's Value method
// is called.
type unsampled struct {
	context.Context
	span  actor.Span
	trace actor.Trace
}

func unsampledSpan(t actor.Trace) *actor.Span {
	u := &unsampled{Context: context.Background(), trace: t}
	u.span.Values = u
	return &u.span
}

func (u *unsampled) Value(key any) any { return contextOf(u.trace).Value(key) }
