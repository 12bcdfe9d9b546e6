package actor

import (
	"context"
	"reflect"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// handlerAdapter adapts a program's [Handler] to handle.Ref, the interface of all virtual refs.
// It is the only code that looks for a handler's optional methods. It is a single pointer, so
// converting it to an interface doesn't allocate.
type handlerAdapter struct{ t *virtualTarget }

// These interfaces are the optional methods of a [Handler], in addition to those in
// handle.Traits. The trace argument may be empty, except in DeliverTraced.
type (
	// traceHandler is a Handler with a separate method for messages that have a trace. It must
	// attach the trace to the messages that it forwards.
	traceHandler interface {
		DeliverTraced(msg any, from PID, t Trace) error
	}
	// offerHandler is a Handler with a separate method for senders that must not block on a full
	// mailbox.
	offerHandler interface {
		DeliverAtOnce(msg any, from PID, t Trace) error
	}
	// retryHandler is a Handler with a separate method for senders that may block, which it can
	// tell to retry later; see [direct.TellOrRetry].
	retryHandler interface {
		DeliverOrRetry(msg any, from PID, t Trace, atOnce bool) (retry *Latch, err error)
	}
	// askHandler is a Handler with a separate method for the requests of local asks, which also
	// receives the asker's context.
	askHandler interface {
		DeliverAsk(msg any, from PID, t Trace, origin context.Context) error
	}
	// standInHandler is a Handler that represents a single actor, and passes every message to that
	// actor.
	standInHandler interface {
		handle.Front[PID]
		StandsIn()
	}
	// delayReporter is a Handler that can report why its messages are delayed.
	delayReporter interface{ DelayCause() error }
	// hopReporter is a Handler that can report the ref to which it forwards messages.
	hopReporter interface{ NextHop() PID }
	// hopsReporter is a Handler that can list the refs to which it may have forwarded a message.
	hopsReporter interface{ PossibleHops(msg any) []PID }
)

func (a handlerAdapter) Send(e refEnvelope) (retry *Latch, err error) {
	handler := a.t.handler
	msg, carried := wire.Split(e.Msg)
	trace := Trace(carried.Trace)
	switch {
	case e.MayBlock:
		if h, ok := handler.(retryHandler); ok {
			return h.DeliverOrRetry(msg, e.From, trace, e.AtOnce)
		}
		if e.AtOnce {
			return nil, a.t.offer(envelope{msg: e.Msg, from: e.From.p}, false)
		}
	case e.AtOnce:
		if h, ok := handler.(offerHandler); ok {
			return nil, h.DeliverAtOnce(msg, e.From, trace)
		}
	case e.Origin != nil:
		if h, ok := handler.(askHandler); ok {
			return nil, h.DeliverAsk(msg, e.From, trace, e.Origin)
		}
	}
	a.noteRequest(e.From.p)
	if h, ok := handler.(traceHandler); ok && trace != "" {
		return nil, h.DeliverTraced(msg, e.From, trace)
	}
	return nil, handler.Deliver(msg, e.From)
}

// noteRequest records that a request has reached a handler, if its sender (the parameter from) is
// an ask and the [Handler] is user code. The request may then have an effect, so a later error must
// not report it as not done.
func (a handlerAdapter) noteRequest(from *process) {
	if c := askRecordOf(from); c != nil && !mistake.IsOwnType(reflect.TypeOf(a.t.handler)) {
		c.note(asks.HandleInRef)
	}
}

func (a handlerAdapter) Traits() (t refTraits) {
	handler := a.t.handler
	t.Front, _ = handler.(handle.Front[PID])
	_, t.StandsIn = handler.(standInHandler)
	t.Named, _ = handler.(handle.NamedRef)
	t.Watchable, _ = handler.(handle.Watchable)
	t.Picker, _ = handler.(handle.Picker[PID])
	t.Locator, _ = handler.(handle.Locator[PID])
	_, offers := handler.(offerHandler)
	t.Isolated = !offers
	return t
}

func (a handlerAdapter) Explain(msg any) (e refExplanation) {
	if h, ok := a.t.handler.(delayReporter); ok {
		e.Cause = h.DelayCause()
	}
	if e.Cause != nil {
		return e
	}
	switch h := a.t.handler.(type) {
	case hopReporter:
		e.Hops = []PID{h.NextHop()}
	case hopsReporter:
		e.Hops = h.PossibleHops(msg)
	}
	return e
}
