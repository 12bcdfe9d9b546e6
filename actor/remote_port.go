package actor

import (
	"cmp"
	"errors"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/wire"
)

// remoteLink sends to one actor on another node.
type remoteLink = handle.Link[PID, Latch]

// port is the type of access.Port, through which remoting delivers messages to a system. Like
// [direct], it has no state. Its methods never block. They are safe for concurrent use, but each
// connection needs its own batch for Collect and Flush.
type port struct{}

// Attach connects a system to the network. From then on, other nodes know its refs by
// addr, a "host:port". The system calls link once for every ref to an actor on another
// node; what it returns must not keep refs alive. Attach fails if the system is connected
// already.
func (port) Attach(s *System, addr string, link func(to Location) remoteLink) error {
	if link == nil {
		return errors.New("attach the system: the function that creates links is nil")
	}
	if !concurrent.CompareAndSwap(&s.wire, nil, &wiring{link: link, addr: addr}) {
		return handle.ErrAttached
	}
	return nil
}

// Arrived prepares msg, received from another node, for delivery to the actor to. It reports the
// trace t to the system's [Tracer], and returns msg with the resulting trace attached. For an
// answer, to is the zero PID and the tracer isn't called.
func (port) Arrived(s *System, to PID, msg any, t Trace) any {
	if s.tracer != nil && !to.IsZero() {
		s.contain("Tracer.Deliver", func() { t = cmp.Or(s.tracer.Deliver(t, to), t) })
	}
	return WithTrace(msg, t)
}

// AskerAt returns the ref to the remote ask at loc. It is like [System.RefOf], but uses link
// instead of creating a new link.
func (port) AskerAt(s *System, loc Location, link remoteLink) PID {
	return PID{p: s.remoteRefs.intern(&loc, func() *process { return &newRemoteTarget(s, &loc, link).process })}
}

// SetAskTimes sets the deadline of asker, an ask on another node, to arrived plus remaining; see
// [AskDeadline]. Only the first call for an ask sets the deadline. It does nothing if asker
// isn't an ask.
func (port) SetAskTimes(asker PID, arrived time.Time, remaining time.Duration) {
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
func (port) Deliver(s *System, path string, id uint64, msg any, from PID) {
	_, _ = pass(s.local(path, id).t, refEnvelope{Msg: msg, From: from}) // a failed delivery is already a dead letter
}

// DeliverAnswer hands an answer to the ask with the number id. It returns false if no
// such ask is waiting in this system.
func (port) DeliverAnswer(s *System, id uint64, msg any, from PID) bool {
	if s.takeNotice(id, msg) {
		return true
	}
	to := s.temps.get(id)
	if to == nil {
		return false
	}
	_ = to.t.deliver(envelope{msg: msg, from: from.p}) // a failed delivery is already a dead letter
	return true
}

// AskNumber returns the number by which other nodes answer an ask of this system, which
// is the ID of its location. It returns 0 for any other ref.
func (port) AskNumber(s *System, pid PID) uint64 {
	if pid.p != nil {
		if r, ok := pid.p.t.(*reply); ok {
			return s.temps.name(&r.process, &r.temp)
		}
	}
	return 0
}

// Serial returns a number that identifies pid among the actors of this system, and is never reused.
// It returns 0 if pid isn't a local actor.
func (port) Serial(pid PID) uint64 {
	if pid.p != nil {
		if c, ok := pid.p.t.(*cell); ok {
			return c.id
		}
	}
	return 0
}

// DeliverSystem delivers a message that another node has sent with handle.Link.SendSystem: from
// an actor of that node, to an actor of this system.
func (port) DeliverSystem(s *System, kind byte, to, from PID) { s.deliverSystem(kind, to.p, from.p) }

// NodeGone declares that the incarnation uid of the node at addr is permanently gone. Every local
// actor that watches an actor on that node receives a Terminated, and asks that wait for an answer
// from that node fail. If there are thousands of watches, the Terminated messages are sent in small
// batches after NodeGone has returned. Repeated calls for the same incarnation have no effect.
func (port) NodeGone(s *System, addr string, uid uint64) {
	runtimeOf{s}.NodeEnded(addr, uid, wire.NodeEnd{})
}

// NodeEnded implements handle.Asks.
func (r runtimeOf) NodeEnded(addr string, uid uint64, end wire.NodeEnd) {
	r.sys.remoteWatches.gone(addr, uid)
	r.sys.abandonAsks(nodeKey{addr, uid}, end)
}

// Watched reports whether any local actor watches an actor on the incarnation uid of the node at
// addr.
func (port) Watched(s *System, addr string, uid uint64) bool {
	return s.remoteWatches.watched(addr, uid)
}

// Lost counts n messages as dropped for [DropConnectionLost]: the connection ended before
// the other node had read them. No [DeadLetter] is published for them, because the
// messages weren't kept.
func (port) Lost(s *System, n uint64) { s.deadLetters.counts[DropConnectionLost].Add(n) }

// Drop records msg as a dead letter. The parameter to is the location of its intended receiver, and
// reason specifies why it wasn't delivered. cause is an additional error for an asker, or nil; see
// [DeadLetterError].
func (port) Drop(s *System, to Location, msg any, from PID, reason DropReason, cause error) {
	s.dropBecause(s.RefOf(to), msg, from, reason, cause)
}
