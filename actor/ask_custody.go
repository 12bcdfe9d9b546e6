package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// custody says who owes the answer of an ask, as far as this node knows. An ask ends early only if its single holder has
// failed or is gone. So whenever the runtime loses track of a request, the ask stays open until its deadline.
type custody struct {
	holder    atomic.Uint32
	facts     atomic.Uint32
	at        atomic.Pointer[remoteTarget]   // on the node to which the request has gone; nil: it is on this node; see reply.follow
	cancelled opaque.Pointer[ending.Context] // ends when the asker gives up; nil until somebody needs it
}

// The holders of a request. An incarnation of an actor is a number with byHandler.
const (
	inTransit = iota // in a buffer or a stash
	inQueue          // in one mailbox, or on another node
	untracked        // several actors may answer; this is final

	byHandler     = 1 << 31
	withResponder = 1 << 30 // the handler has taken a Responder or read the sender, which may be anywhere by now
)

// The facts about an ask.
const (
	hasAnswer    = 1 << iota // of a local ask; a late answer counts
	failureWaits             // the holder has failed, and the ask ends when no forwarding handler runs; see scopeState.orphan

	// These bits count the handlers on this node that have forwarded the request and still run. They may yet answer.
	oneForwarder  = 1 << 2
	allForwarders = 7 * oneForwarder

	factBits = 5 // the other bits name the actor that has asked, if an actor of this node has
)

func (c *custody) has(fact uint32) bool { return c.facts.Load()&fact != 0 }

// response says what the running handler has done about its ask.
type response uint8

const (
	responded response = 1 << iota // it has answered, passed the request on, or arranged a later answer
	forwarded                      // it is counted in allForwarders
)

func (r response) has(flag response) bool { return r&flag != 0 }

// setOrigin records the actor that asks, before the request is sent.
func (c *custody) setOrigin(asker *cell) { c.facts.Store(uint32(asker.id) << factBits) }

func (c *custody) hasOrigin() bool { return c.facts.Load()>>factBits != 0 }

func (c *custody) isFrom(asker *cell) bool {
	return c.facts.Load()>>factBits<<factBits == uint32(asker.id)<<factBits
}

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
		if was == inQueue || was == untracked || was&withResponder != 0 {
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
	if was, next := a.custody.enqueue(); next == untracked && was != untracked {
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
	switch holder := a.custody.holder.Load(); {
	case holder&withResponder != 0:
		untrack(from)
	case holder&byHandler != 0:
		a.custody.holder.CompareAndSwap(holder, inTransit)
	}
}

// noteLaterAnswer is called when the handler of the current message arranges a later answer, with or without a Responder.
func (c *cell) noteLaterAnswer(responder bool) {
	a := askScopeOf(c.from)
	if a == nil || !responder && c.x != nil && c.x.stashedAt != notStashed {
		return
	}
	if responder {
		c.noteOwed(c.from)
	}
	handler := c.holderID(c.incarnation)
	switch holder := a.custody.holder.Load(); {
	case holder&^withResponder != handler: // the handler has also passed the request on
		untrack(c.from)
	case responder:
		a.custody.holder.CompareAndSwap(handler, handler|withResponder)
	}
}

// noteForward is called before the actor sends a message with another sender than itself.
func (c *cell) noteForward(from *process) {
	a := askScopeOf(from)
	if a == nil {
		return
	}
	c.noteOwed(from)
	holder := a.custody.holder.Load() &^ withResponder
	heldElsewhere := holder&byHandler != 0 && holder != c.holderID(c.incarnation)
	if heldElsewhere || from == c.from && c.response.has(responded) {
		untrack(from)
	}
}

// beginForward is called when the handler of the current message forwards it.
func (c *cell) beginForward() {
	a := askScopeOf(c.from)
	for a != nil && !c.response.has(forwarded) {
		was := a.custody.facts.Load()
		if was&allForwarders == allForwarders {
			untrack(c.from)
			return
		}
		if a.custody.facts.CompareAndSwap(was, was+oneForwarder) {
			c.response |= forwarded
		}
	}
}

// untrack is called when several actors may answer an ask. p may be nil, or no ask.
func untrack(p *process) {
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
	if p := a.permit(); p != nil {
		p.EndWait() // the answer may not pass through this node
	}
	a.custody.at.Store(t) // first, because the other node may act at once
	was, next := a.custody.enqueue()
	retry, err = t.link.Send(msg, PID{p: from}, patient)
	switch {
	case was == untracked:
	case next == untracked:
		reportMove(from, nil)
	case retry != nil: // the sender still has the request
		a.custody.noteReturn()
	default:
		reportMove(from, t)
	}
	if cancelled := opaque.Load(&a.custody.cancelled); retry == nil && cancelled != nil && cancelled.Err() != nil {
		sendNotice(t, askCancelled{ask: from.t.location()}) // the asker has given up while the request waited here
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
		return t.custody.has(hasAnswer)
	case *remoteTarget:
		return t.ask != nil && t.ask.answered.Load()
	}
	return false
}
