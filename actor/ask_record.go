package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// askRecord is this node's record of where the request of an ask is, and whether a handler has
// received it. Package asks defines the state machine, and the functions in this file feed it
// with events.
type askRecord struct {
	asks.Record
	// at is the remote ref to which the request was last sent, or nil while the request is on this
	// node. It is updated when another node reports that it has forwarded the request.
	at atomic.Pointer[remoteTarget]
	// cancelled is a context that is cancelled when the asker gives up. It is created on first use.
	cancelled concurrent.Pointer[ending.Context]
}

// askRecordOf returns the record of the ask that p refers to, or nil if p is nil or isn't an ask.
// Unlike askScopeOf, it also works for a remote ask whose deadline is unknown.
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

// note records the event e, which isn't attributed to a particular handler. It does nothing if c is
// nil.
func (c *askRecord) note(e asks.Event) {
	if c != nil {
		c.Apply(e, asks.Nobody)
	}
}

// state returns the state of the ask, or the zero state if c is nil.
func (c *askRecord) state() asks.State {
	if c == nil {
		return 0
	}
	return c.Load()
}

func (c *askRecord) requestLocation() asks.Location { return c.Load().Location() }

// track applies the event e, caused by the handler by, to the record of ask, and returns the old
// and new states. If the request's location becomes unknown, it notifies the asker's node. It does
// nothing if ask is nil or isn't an ask.
func track(ask *process, e asks.Event, by asks.Handler) (before, after asks.State) {
	a := askScopeOf(ask)
	if a == nil {
		return 0, 0
	}
	before, after = a.askRecord.Apply(e, by)
	if after.Location() == asks.Untracked && before.Location() != asks.Untracked {
		reportMove(ask, nil)
	}
	return before, after
}

// response is a set of flags that record what the running handler has done with the current
// request.
type response uint8

const (
	// The handler has answered, passed the request on, or arranged a later answer.
	responded response = 1 << iota
	forwarded          // the ask record counts the handler as a running forwarder
)

func (r response) has(flag response) bool { return r&flag != 0 }

// asHandler returns the value that identifies the actor's current incarnation in ask records.
func (c *cell) asHandler() asks.Handler { return asks.HandlerOf(c.id, c.incarnation) }

// mayBeAsk cheaply rules out the most common senders that aren't asks. It returns false if from is
// nil or a local actor.
func mayBeAsk(from *process) bool {
	if from == nil {
		return false
	}
	_, isActor := from.t.(*cell)
	return !isActor
}

// noteQueued records that a request has entered a mailbox, if its sender from is an ask. from may
// be nil.
func noteQueued(from *process) {
	if from != nil {
		track(from, asks.Enqueue, asks.Nobody)
	}
}

// trackAll applies the event e to the asks among the senders of envs.
func trackAll(envs []envelope, e asks.Event) {
	for i := range envs {
		if from := envs[i].from; askScopeOf(from) != nil { // saves the call
			track(from, e, asks.Nobody)
		}
	}
}

// noteUnqueued records that a request has left a mailbox unhandled, if its sender from is an ask.
// from may be nil.
func noteUnqueued(from *process) { track(from, asks.Dequeue, asks.Nobody) }

// notePassedOn records that a request has gone to a stash, or to a virtual ref that may buffer it.
// It does nothing if the sender from is nil or isn't an ask.
func notePassedOn(from *process) {
	if mayBeAsk(from) { // saves the call
		track(from, asks.Buffer, asks.Nobody)
	}
}

// untrack records that several actors may answer the ask p, so that one handler's failure no longer
// fails the ask. It does nothing if p is nil or isn't an ask.
func untrack(p *process) { track(p, asks.Untrack, asks.Nobody) }

// noteLaterAnswer records that the current request may be answered after its handler has returned.
// responder is true if the handler has obtained a [Responder] or the sender's ref, and false if it
// has scheduled a callback.
func (c *cell) noteLaterAnswer(responder bool) {
	switch {
	case askScopeOf(c.from) == nil:
	case responder:
		c.noteOwed(c.from)
		track(c.from, asks.Lend, c.asHandler())
	case c.x == nil || c.x.stashedAt == notStashed:
		track(c.from, asks.Postpone, c.asHandler())
	}
}

// noteForward updates the ask record before the actor sends a message with from, rather than
// itself, as the sender. It does nothing if from isn't an ask.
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
		track(from, asks.Resend, c.asHandler())
	}
}

// beginForward records that the running handler forwards the current request. Until endForward, a
// failure of the next receiver doesn't fail the ask, because this handler may still answer.
func (c *cell) beginForward() {
	if c.response.has(forwarded) {
		return
	}
	before, after := track(c.from, asks.BeginForward, asks.Nobody)
	if after.Forwarders() > before.Forwarders() {
		c.response |= forwarded
	}
}

// noteReturn records that a request that was sent to another node is back on this node. It does
// nothing if the request never left.
func (c *askRecord) noteReturn() {
	if c.at.Load() != nil {
		c.at.Store(nil)
		c.note(asks.Dequeue)
	}
}

// send passes msg to the link to the remote actor's node and, if from is an ask, records where the
// request has gone. mayBlock and the results are those of handle.Link.Send.
func (t *remoteTarget) send(msg any, from *process, mayBlock bool) (retry *Latch, err error) {
	a := askScopeOf(from)
	if a == nil {
		return t.link.Send(msg, PID{p: from}, mayBlock)
	}
	if p := a.permit(); p != nil {
		p.EndWait() // the answer may not pass through this node
	}
	a.askRecord.at.Store(t) // before sending, because the other node may react at once
	before, after := a.askRecord.Apply(asks.Enqueue, asks.Nobody)
	retry, err = t.link.Send(msg, PID{p: from}, mayBlock)
	switch {
	case before.Location() == asks.Untracked:
	case after.Location() == asks.Untracked:
		reportMove(from, nil)
	case retry != nil: // the sender still has the request
		a.askRecord.noteReturn()
	default:
		reportMove(from, t)
	}
	if cancelled := concurrent.Load(&a.askRecord.cancelled); retry == nil && cancelled != nil && cancelled.Err() != nil {
		sendNotice(t, askCancelled{ask: from.t.location()}) // the asker has given up while the request waited here
	}
	return retry, err
}

// isAnswered reports whether the ask p has been answered. For a remote ask, only answers sent from
// this node are known.
func isAnswered(p *process) bool { return askRecordOf(p).state().IsAnswered() }
