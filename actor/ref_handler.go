package actor

import (
	"context"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/contract"
	"github.com/troupe-go/troupe/internal/base/sendable"
	"github.com/troupe-go/troupe/internal/wire"
)

// handlerAdapter implements the contract of refs for the [Handler] of a program. It is the only place that looks for a
// handler's optional methods. It is one word, and so needs no allocation.
type handlerAdapter struct{ t *virtualTarget }

// The optional methods of a [Handler], besides those of the traits. A trace may be empty, except in DeliverTraced.
type (
	// traceHandler gets the messages that have a trace. It must add the trace to the messages that it sends on.
	traceHandler interface {
		DeliverTraced(msg any, from PID, t Trace) error
	}
	// offerHandler gets the messages whose senders don't wait for a mailbox.
	offerHandler interface {
		DeliverAtOnce(msg any, from PID, t Trace) error
	}
	// patientHandler gets the messages whose senders can wait; see [TellOrRetry].
	patientHandler interface {
		DeliverOrRetry(msg any, from PID, t Trace, atOnce bool) (retry *Latch, err error)
	}
	// askHandler gets the requests of this node's asks.
	askHandler interface {
		DeliverAsk(msg any, from PID, t Trace, origin context.Context) error
	}
	// standInHandler passes every message to its actor.
	standInHandler interface {
		contract.Front[PID]
		StandsIn()
	}
	// delayReporter knows why messages wait.
	delayReporter interface{ DelayCause() error }
	// hopReporter knows the ref to which it passes its messages.
	hopReporter interface{ NextHop() PID }
	// hopsReporter knows the refs to which a message may have gone.
	hopsReporter interface{ PossibleHops(msg any) []PID }
)

func (a handlerAdapter) Send(e refEnvelope) (retry *Latch, err error) {
	handler := a.t.handler
	msg, carried := wire.Split(e.Msg)
	trace := Trace(carried.Trace)
	switch {
	case e.MayBlock:
		if h, ok := handler.(patientHandler); ok {
			return h.DeliverOrRetry(msg, e.From, trace, e.AtOnce)
		}
		if e.AtOnce {
			return nil, a.t.offer(envelope{msg: e.Msg, from: e.From.p})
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

// noteRequest records that code of the program gets the request of an ask.
func (a handlerAdapter) noteRequest(from *process) {
	if c := askRecordOf(from); c != nil && !sendable.IsOwn(reflect.TypeOf(a.t.handler)) {
		c.note(askstate.HandleInRef)
	}
}

func (a handlerAdapter) Traits() (t refTraits) {
	handler := a.t.handler
	t.Front, _ = handler.(contract.Front[PID])
	_, t.StandsIn = handler.(standInHandler)
	t.Named, _ = handler.(contract.Named)
	t.Watchable, _ = handler.(contract.Watchable)
	t.Picker, _ = handler.(contract.Picker[PID])
	t.Locator, _ = handler.(contract.Locator[PID])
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
