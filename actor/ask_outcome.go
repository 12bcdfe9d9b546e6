package actor

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/wire"
)

// handling says whether the request of an ask may have had an effect; see package askoutcome. It takes four bytes, so
// that an ask stays in its size class.
type handling struct {
	by atomic.Uint32 // noHandler, severalHandlers, or the handlerID of the only actor that has had the request
}

const (
	noHandler       = 0
	severalHandlers = 1 // no actor can release the request any more
)

// handlerID tells the actor from others that get the same request.
func (c *cell) handlerID() uint32 { return uint32(c.id) | 1<<31 }

// handlingOf returns the handling of the ask behind p, or nil if p is no ask.
func handlingOf(p *process) *handling {
	if p == nil {
		return nil
	}
	switch t := p.t.(type) {
	case *reply:
		return &t.handling
	case *remoteTarget:
		if t.ask != nil {
			return &t.ask.handling
		}
	}
	return nil
}

// take records that a handler begins to handle the request. h may be nil.
func (h *handling) take(handler uint32) {
	if h != nil && !h.by.CompareAndSwap(noHandler, handler) {
		h.by.Store(severalHandlers)
	}
}

// handled reports whether the request may have had an effect. h may be nil.
func (h *handling) handled() bool { return h != nil && h.by.Load() != noHandler }

// releaser implements askoutcome.Releaser. It is one word, and so needs no allocation.
type releaser struct{ c *cell }

func (r releaser) Release() {
	if h := handlingOf(r.c.from); h != nil {
		h.by.CompareAndSwap(r.c.handlerID(), noHandler)
	}
}

// truthful returns an error of the ask in a form that claims no more than is known about the request.
func (h *handling) truthful(err error) error {
	if h.handled() && looksRefused(err) {
		return askoutcome.Handled(err)
	}
	return err
}

// truthfulAnswer is truthful for an answer, which may have a trace. The asker has no use for metadata.
func (h *handling) truthfulAnswer(msg any) any {
	bare, carried := wire.Split(msg)
	if f, failed := bare.(Failure); failed {
		bare = Failure{Err: h.truthful(f.Err)}
	} else if carried.Metadata == "" {
		return msg
	}
	return wire.Carried{Trace: carried.Trace}.On(bare)
}

// looksRefused reports whether err may pass for proof that a request had no effect.
func looksRefused(err error) bool {
	if letter, dead := errors.AsType[*DeadLetterError](err); dead {
		return !letter.Answer && !letter.Reason.isFinal()
	}
	is := func(target error) bool { return errors.Is(err, target) }
	return is(ErrOverloaded) || is(ErrMailboxFull) || is(ErrStashFull) || is(ErrBackpressure) ||
		slices.ContainsFunc(askoutcome.Refusals, is) || slices.ContainsFunc(askoutcome.LeaseRefusals, is)
}

// AskHandled reports whether asker is an ask whose request an actor has handled. Remoting sends that fact with a
// forwarded request, so that a refusal on the next node doesn't pass for proof that the request had no effect.
func (p *Port) AskHandled(asker PID) bool { return handlingOf(asker.p).handled() }

// SetAskHandled records that an actor of another node has handled the request of an ask. It does nothing for other refs.
func (p *Port) SetAskHandled(asker PID) { handlingOf(asker.p).take(severalHandlers) }
