package actor

import (
	"cmp"
	"errors"
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/wire"
)

// Link sends to one actor on another node. Package remote implements it. Its methods never
// block and are safe for concurrent use.
//
// Link is for Troupe's own packages. It keeps working, but programs don't need it.
type Link interface {
	// Send sends a user message to the actor. If that is impossible, the message becomes a dead
	// letter through [Port.Drop], and Send returns an error. The error is only for information: nil
	// doesn't mean that the message will arrive. msg may carry a trace.
	//
	// If the connection is full and mayBlock is true, msg is neither sent nor dropped. Send then
	// returns a latch, retry, that opens when the caller should try again. The latch always opens
	// soon.
	Send(msg any, from PID, mayBlock bool) (retry *Latch, err error)
	// SendSystem sends a system message, such as a watch or a stop. It is delivered exactly once
	// and in order, or the node is quarantined. Package wire defines the values of kind.
	SendSystem(kind byte, from PID)
}

// Port is the handle through which remoting delivers messages to a system. Its methods never block.
// They are safe for concurrent use, except for Collect and Flush, which buffer messages in the
// Port, so each connection must call those on its own copy.
//
// Port is for Troupe's own packages. It keeps working, but programs don't need it.
type Port struct {
	sys   *System
	batch batch
}

// Attach connects a system to the network. From then on, other nodes know its refs by
// addr, a "host:port". The system calls link once for every ref to an actor on another
// node; what it returns must not keep refs alive. Attach fails if the system is connected
// already.
//
// Attach is for Troupe's own packages. It keeps working, but programs don't need it.
func (s *System) Attach(addr string, link func(to Location) Link) (Port, error) {
	if link == nil {
		return Port{}, errors.New("attach the system: the function that creates links is nil")
	}
	if !concurrent.CompareAndSwap(&s.wire, nil, &wiring{link: link, addr: addr}) {
		return Port{}, ErrAttached
	}
	return Port{sys: s}, nil
}

// Arrived prepares msg, received from another node, for delivery to the actor to. It reports the
// trace t to the system's [Tracer], and returns msg with the resulting trace attached. For an
// answer, to is the zero PID and the tracer isn't called.
func (p *Port) Arrived(to PID, msg any, t Trace) any {
	if p.sys.tracer != nil && !to.IsZero() {
		p.sys.contain("Tracer.Deliver", func() { t = cmp.Or(p.sys.tracer.Deliver(t, to), t) })
	}
	return WithTrace(msg, t)
}

// AskerAt returns the ref to the remote ask at loc. It is like [System.RefOf], but uses link
// instead of creating a new [Link].
func (p *Port) AskerAt(loc Location, link Link) PID {
	return PID{p: p.sys.remoteRefs.intern(&loc, func() *process { return &newRemoteTarget(p.sys, &loc, link).process })}
}

// SetAskTimeout is like [Port.SetAskDeadline], but takes the time that remains until the remote
// asker's deadline.
func (p *Port) SetAskTimeout(asker PID, remaining time.Duration) {
	p.SetAskTimes(asker, p.sys.clock.Now(), remaining)
}

// SetAskDeadline records the deadline of asker, an ask on another node; see [AskDeadline]. Only the
// first call for an ask sets the deadline. It does nothing if asker isn't an ask.
func (p *Port) SetAskDeadline(asker PID, deadline time.Time) {
	now := p.sys.clock.Now()
	p.SetAskTimes(asker, now, deadline.Sub(now))
}

// SetAskTimes sets the deadline of the remote ask asker to arrived plus remaining. It is like
// [Port.SetAskTimeout], but avoids reading the clock if the caller already knows when the request
// arrived.
func (p *Port) SetAskTimes(asker PID, arrived time.Time, remaining time.Duration) {
	if asker.p == nil {
		return
	}
	if t, ok := asker.p.t.(*remoteTarget); ok && t.ask != nil && !t.ask.deadlineTaken.Swap(true) {
		t.ask.deadline, t.ask.timeLimit = arrived.Add(remaining), remaining
		t.ask.limited.Store(true)
	} else if a := askScopeOf(asker.p); a != nil {
		a.askRecord.noteReturn()
	}
}

// Deliver delivers a user message from another node to the local actor at path. id is the actor's
// [Location.ID], or 0 for whichever actor has the path. msg may carry a trace; see [WithTrace]. A
// message that can't be delivered becomes a dead letter.
func (p *Port) Deliver(path string, id uint64, msg any, from PID) {
	_, _ = pass(p.sys.local(path, id).t, refEnvelope{Msg: msg, From: from}) // a failed delivery is already a dead letter
}

// DeliverAnswer hands an answer to the ask with the number id. It returns false if no
// such ask is waiting in this system.
func (p *Port) DeliverAnswer(id uint64, msg any, from PID) bool {
	if p.sys.takeNotice(id, msg) {
		return true
	}
	to := p.sys.temps.get(id)
	if to == nil {
		return false
	}
	_ = to.t.deliver(envelope{msg: msg, from: from.p}) // a failed delivery is already a dead letter
	return true
}

// AskNumber returns the number by which other nodes answer an ask of this system, which
// is the ID of its location. It returns 0 for any other ref.
func (p *Port) AskNumber(pid PID) uint64 {
	if pid.p != nil {
		if r, ok := pid.p.t.(*reply); ok {
			return p.sys.temps.name(&r.process, &r.temp)
		}
	}
	return 0
}

// Serial returns a number that identifies pid among the actors of this system, and is never reused.
// It returns 0 if pid isn't a local actor.
func (p *Port) Serial(pid PID) uint64 {
	if pid.p != nil {
		if c, ok := pid.p.t.(*cell); ok {
			return c.id
		}
	}
	return 0
}

// DeliverSystem delivers a message that another node has sent with [Link.SendSystem]: from
// an actor of that node, to an actor of this system.
func (p *Port) DeliverSystem(kind byte, to, from PID) { p.sys.deliverSystem(kind, to.p, from.p) }

// NodeGone declares that the incarnation uid of the node at addr is permanently gone. Every local
// actor that watches an actor on that node receives a Terminated, and asks that wait for an answer
// from that node fail. If there are thousands of watches, the Terminated messages are sent in small
// batches after NodeGone has returned. Repeated calls for the same incarnation have no effect.
func (p *Port) NodeGone(addr string, uid uint64) {
	runtimeOf{p.sys}.NodeEnded(addr, uid, wire.NodeEnd{})
}

// NodeEnded implements handle.Asks.
func (r runtimeOf) NodeEnded(addr string, uid uint64, end wire.NodeEnd) {
	r.sys.remoteWatches.gone(addr, uid)
	r.sys.abandonAsks(nodeKey{addr, uid}, end)
}

// Watched reports whether any local actor watches an actor on the incarnation uid of the node at
// addr.
func (p *Port) Watched(addr string, uid uint64) bool { return p.sys.remoteWatches.watched(addr, uid) }

// Lost counts n messages as dropped for [DropConnectionLost]: the connection ended before
// the other node had read them. No [DeadLetter] is published for them, because the
// messages weren't kept.
func (p *Port) Lost(n uint64) { p.sys.deadLetters.counts[DropConnectionLost].Add(n) }

// Drop records msg as a dead letter. The parameter to is the location of its intended receiver, and
// reason specifies why it wasn't delivered. cause is an additional error for an asker, or nil; see
// [DeadLetterError].
func (p *Port) Drop(to Location, msg any, from PID, reason DropReason, cause error) {
	p.sys.dropBecause(p.sys.RefOf(to), msg, from, reason, cause)
}
