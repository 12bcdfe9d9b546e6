package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// custody says who owes the answer of an ask, as far as this node knows. An ask ends early only if its single holder has
// failed or is gone. So whenever the runtime loses track of a request, the ask stays open until its deadline.
type custody struct {
	holder    atomic.Uint32
	hasAnswer atomic.Bool                    // of a local ask; a late answer counts
	at        atomic.Pointer[remoteTarget]   // on the node to which the request has gone; nil: it is on this node; see reply.follow
	cancelled atomic.Pointer[ending.Context] // ends when the asker gives up; nil until somebody needs it
}

// The holders of a request. An incarnation of an actor is a number with byHandler.
const (
	inTransit = iota // in a buffer or a stash
	inQueue          // in one mailbox, or on another node
	untracked        // several copies exist, or the asker's ref is part of a message; this is final

	byHandler     = 1 << 31
	withResponder = 1 << 30 // the handler has taken a Responder, which may be anywhere
)

// holderID returns the holder that stands for an incarnation of the actor.
func (c *cell) holderID(incarnation uint32) uint32 {
	const spread = 0x9e3779b1
	return (uint32(c.id)+incarnation*spread)&^withResponder | byHandler
}

// take records that a handler begins to handle the request.
func (c *custody) take(handler uint32) {
	for {
		was := c.holder.Load()
		if was == untracked || c.holder.CompareAndSwap(was, handler) {
			return
		}
	}
}

// enqueue records that the request enters a mailbox or a connection. It returns the holders before and after.
func (c *custody) enqueue() (was, next uint32) {
	for {
		was, next = c.holder.Load(), inQueue
		if was == inQueue || was == untracked {
			next = untracked
		}
		if c.holder.CompareAndSwap(was, next) {
			return was, next
		}
	}
}

// release takes the request from a handler that passes it on. It reports whether handler had the request, with or without a Responder.
func (c *custody) release(handler uint32) bool {
	return c.holder.CompareAndSwap(handler, inTransit) || c.holder.CompareAndSwap(handler|withResponder, inTransit)
}

// noteQueued is called when a message enters a mailbox. from may be nil.
func noteQueued(from *process) {
	if from != nil {
		enqueueAsk(from)
	}
}

func enqueueAsk(from *process) {
	a := askScopeOf(from)
	if a == nil {
		return
	}
	if was, _ := a.custody.enqueue(); was == inQueue {
		reportMove(from, nil)
	}
}

// noteUnqueued is called when a message leaves a mailbox without having been handled. from may be nil.
func noteUnqueued(from *process) {
	if a := askScopeOf(from); a != nil {
		a.custody.holder.CompareAndSwap(inQueue, inTransit)
	}
}

// notePassedOn is called when a message goes to a stash or a virtual ref, which may keep it in a buffer. from may be nil.
func notePassedOn(from *process) {
	a := askScopeOf(from)
	if a == nil {
		return
	}
	if holder := a.custody.holder.Load(); holder&byHandler != 0 {
		a.custody.holder.CompareAndSwap(holder, inTransit)
	}
}

// noteResponder is called when the handler of the current message takes a Responder.
func (c *cell) noteResponder() {
	if a := askScopeOf(c.from); a != nil {
		handler := c.holderID(c.incarnation)
		a.custody.holder.CompareAndSwap(handler, handler|withResponder)
	}
}

// noteEncoded is called when a ref becomes part of a message. If the ref is an ask, every reader of that message may answer.
func noteEncoded(p *process) {
	if a := askScopeOf(p); a != nil && a.custody.holder.Swap(untracked) != untracked {
		reportMove(p, nil)
	}
}

// noteReturn is called when a request arrives from another node, which may have got it from this node.
func (c *custody) noteReturn() {
	if c.at.Load() != nil {
		c.at.Store(nil)
		c.holder.CompareAndSwap(inQueue, inTransit)
	}
}

// send sends a message to the actor's node, and keeps track of a request.
func (t *remoteTarget) send(msg any, from *process, patient bool) (retry *Latch, err error) {
	a := askScopeOf(from)
	if a == nil {
		return t.link.Send(msg, PID{p: from}, patient)
	}
	a.custody.at.Store(t) // first, because the other node may act at once
	was, next := a.custody.enqueue()
	retry, err = t.link.Send(msg, PID{p: from}, patient)
	switch {
	case was == inQueue:
		reportMove(from, nil)
	case next == untracked:
	case retry != nil: // the sender still has the request
		a.custody.noteReturn()
	default:
		reportMove(from, t)
	}
	return retry, err
}

// isAnswered reports whether the ask behind p has got an answer from this node or, if the ask is local, from anywhere.
func isAnswered(p *process) bool {
	if p == nil {
		return false
	}
	switch t := p.t.(type) {
	case *reply:
		return t.custody.hasAnswer.Load()
	case *remoteTarget:
		return t.ask != nil && t.ask.answered.Load()
	}
	return false
}
