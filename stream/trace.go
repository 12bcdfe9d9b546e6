package stream

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// wholeStream is passed as the message to [actor.Tracer.Ask], to start a span that covers a whole
// stream.
type wholeStream struct{ subject any }

// StreamSubject returns the request, or the stream ref. Released versions of module telemetry/otel look
// for this method, so its signature must not change.
func (s wholeStream) StreamSubject() any { return s.subject }

// traced calls run, which executes one side of a stream, inside a span of the system's tracer. run
// receives the span's trace, or an empty trace if the system has no tracer.
func traced(ctx context.Context, to actor.PID, subject any, run func(actor.Trace) error) (err error) {
	sys := to.System()
	tracer := sys.Config().Tracer
	if tracer == nil {
		return run("")
	}
	var trace actor.Trace
	var end func(error)
	callTracer(sys, func() { trace, end = tracer.Ask(ctx, "", to, wholeStream{subject}) })
	if end != nil {
		defer callTracer(sys, func() { end(err) })
	}
	return run(trace)
}

func callTracer(sys *actor.System, call func()) {
	defer contain.Panic(func(p *actor.PanicError) {
		sys.Log().Error().Err(p).Msg("Tracer.Ask has panicked; the stream goes on without a span")
	})
	call()
}
