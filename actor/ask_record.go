package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// askRecord is what this node knows about the request of an ask. Package askstate has the rules; this file reports the events.
type askRecord struct {
	askstate.Record
	at        atomic.Pointer[remoteTarget]   // on the node to which the request has gone; nil: it is on this node; see reply.follow
	cancelled opaque.Pointer[ending.Context] // ends when the asker gives up; nil until somebody needs it
}

// askRecordOf returns the custody of the ask behind p, also if its deadline is unknown. It returns nil if p is nil, or no ask.
func askRecordOf(p *process) *askRecord {
	if p == nil {
		return nil
	}
	switch t := p.t.(type) {
	case *reply:
		return &t.askRecord
	case *remoteTarget:
		if t.ask != nil {
			return &t.ask.askRecord
		}
	}
	return nil
}

// note records an event that needs no handler. c may be nil.
func (c *askRecord) note(e askstate.Event) {
	if c != nil {
		c.Apply(e, askstate.Nobody)
	}
}

// state returns the state of the ask, or the zero state if c is nil.
func (c *askRecord) state() askstate.State {
	if c == nil {
		return 0
	}
	return c.Load()
}

func (c *askRecord) holder() askstate.Location { return c.Load().Location() }

// track records an event, and tells the asker's node if this node loses track of the request. ask may be nil, or no ask.
func track(ask *process, e askstate.Event, by askstate.Handler) (before, after askstate.State) {
	a := askScopeOf(ask)
	if a == nil {
		return 0, 0
	}
	before, after = a.askRecord.Apply(e, by)
	if after.Location() == askstate.Untracked && before.Location() != askstate.Untracked {
		reportMove(ask, nil)
	}
	return before, after
}

// response says what the running handler has done about its ask.
type response uint8

const (
	responded response = 1 << iota // it has answered, passed the request on, or arranged a later answer
	forwarded                      // it is counted among the forwarders
)

func (r response) has(flag response) bool { return r&flag != 0 }

// asHandler identifies the actor's current incarnation.
func (c *cell) asHandler() askstate.Handler { return askstate.HandlerOf(c.id, c.incarnation) }

// mayBeAsk is a quick test that excludes the senders of most tells: nobody, and local actors.
func mayBeAsk(from *process) bool {
	if from == nil {
		return false
	}
	_, isActor := from.t.(*cell)
	return !isActor
}

// noteQueued is called when a message enters a mailbox. from may be nil.
func noteQueued(from *process) {
	if from != nil {
		track(from, askstate.Enqueue, askstate.Nobody)
	}
}

// noteUnqueued is called when a message leaves a mailbox without having been handled. from may be nil.
func noteUnqueued(from *process) { track(from, askstate.Dequeue, askstate.Nobody) }

// notePassedOn is called when a message goes to a stash or a virtual ref, which may keep it in a buffer. from may be nil.
func notePassedOn(from *process) { track(from, askstate.Buffer, askstate.Nobody) }

// untrack is called when several actors may answer an ask. p may be nil, or no ask.
func untrack(p *process) { track(p, askstate.Untrack, askstate.Nobody) }

// noteLaterAnswer is called when the handler of the current message arranges a later answer, with or without a Responder.
func (c *cell) noteLaterAnswer(responder bool) {
	switch {
	case askScopeOf(c.from) == nil:
	case responder:
		c.noteOwed(c.from)
		track(c.from, askstate.Lend, c.asHandler())
	case c.x == nil || c.x.stashedAt == notStashed:
		track(c.from, askstate.Postpone, c.asHandler())
	}
}

// noteForward is called before the actor sends a message with another sender than itself.
func (c *cell) noteForward(from *process) {
	if askScopeOf(from) == nil {
		return
	}
	c.noteOwed(from)
	if c.spec.consumer != nil {
		c.followAnswer(from)
	}
	if from == c.from && c.response.has(responded) {
		untrack(from)
	} else {
		track(from, askstate.Resend, c.asHandler())
	}
}

// beginForward is called when the handler of the current message forwards it.
func (c *cell) beginForward() {
	if c.response.has(forwarded) {
		return
	}
	before, after := track(c.from, askstate.BeginForward, askstate.Nobody)
	if after.Forwarders() > before.Forwarders() {
		c.response |= forwarded
	}
}

// noteReturn is called when a request arrives from another node, which may have got it from this node.
func (c *askRecord) noteReturn() {
	if c.at.Load() != nil {
		c.at.Store(nil)
		c.note(askstate.Dequeue)
	}
}

// send sends a message to the actor's node, and keeps track of a request.
func (t *remoteTarget) send(msg any, from *process, mayBlock bool) (retry *Latch, err error) {
	a := askScopeOf(from)
	if a == nil {
		return t.link.Send(msg, PID{p: from}, mayBlock)
	}
	if p := a.permit(); p != nil {
		p.EndWait() // the answer may not pass through this node
	}
	a.askRecord.at.Store(t) // first, because the other node may act at once
	before, after := a.askRecord.Apply(askstate.Enqueue, askstate.Nobody)
	retry, err = t.link.Send(msg, PID{p: from}, mayBlock)
	switch {
	case before.Location() == askstate.Untracked:
	case after.Location() == askstate.Untracked:
		reportMove(from, nil)
	case retry != nil: // the sender still has the request
		a.askRecord.noteReturn()
	default:
		reportMove(from, t)
	}
	if cancelled := opaque.Load(&a.askRecord.cancelled); retry == nil && cancelled != nil && cancelled.Err() != nil {
		sendNotice(t, askCancelled{ask: from.t.location()}) // the asker has given up while the request waited here
	}
	return retry, err
}

// isAnswered reports whether the ask behind p has got an answer from this node or, if the ask is local, from anywhere.
func isAnswered(p *process) bool { return askRecordOf(p).state().IsAnswered() }
