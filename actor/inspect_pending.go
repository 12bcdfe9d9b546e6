package actor

import "reflect"

// Pending returns how many messages are waiting in the actor's mailbox, and whether the
// actor is handling one or about to. A message that it is about to handle still counts as waiting.
// The numbers may be out of date when the caller reads them. Pending doesn't block and is safe for
// concurrent use.
//
// ok is false if the numbers can't be known, because the actor is on another node or the
// ref is virtual. It is also false if the actor handles no messages, because it has
// stopped, or has failed and hasn't been restarted or resumed yet.
func (r Ref[M]) Pending() (waiting int, busy, ok bool) { return r.p.pending() }

// pending implements [Ref.Pending]. p may be nil.
func (p *process) pending() (waiting int, busy, ok bool) {
	if p == nil {
		return 0, false, false
	}
	c := mailboxBehind(p.t)
	if c == nil {
		return 0, false, false
	}
	return c.mailbox.length(), c.mailbox.busy(), true
}

// IsHandling implements handle.Refs. It reads a single word that the actor's turn may be writing,
// which is harmless for the reasons given at mailbox.firstCount.
//
//go:norace
func (runtimeOf) IsHandling(to PID) bool {
	c := mailboxBehind(to.p.t)
	return c != nil && c.msg != nil
}

// messageType returns the type of the message that the actor is handling, or nil. Like IsHandling, it
// may be called outside the actor's turn. It uses only the type word of the interface, which points to
// immutable data, and never follows the pointer to the message.
//
//go:norace
func (c *cell) messageType() reflect.Type { return reflect.TypeOf(c.msg) }

// mailboxBehind returns the local actor that receives all messages sent to the target to. It
// returns nil if there is no such actor, or if the actor has failed or stopped.
func mailboxBehind(to target) *cell {
	to = withoutStandIn(to)
	if t, byPath := to.(*pathTarget); byPath {
		to = t.find()
	}
	c, isCell := to.(*cell)
	if !isCell || c.status.isHalted() || c.mailbox.isClosed() {
		return nil
	}
	return c
}

// withoutStandIn returns the underlying actor if t is a stand-in, and otherwise t. A stand-in is a
// virtual ref that represents exactly one actor, such as a singleton's proxy.
func withoutStandIn(t target) target {
	if v, ok := t.(*virtualTarget); ok {
		if traits := v.ref.Traits(); traits.StandsIn {
			return traits.Front.Actor().p.t
		}
	}
	return t
}

// addStandIn records that the virtual ref front represents actor, which is a child of /system. The
// entry is removed when the actor stops.
func (s *System) addStandIn(actor, front *process) {
	s.standIns.Store(actor, front)
	// Check after storing: an actor that has already stopped won't remove the entry itself.
	if c, ok := actor.t.(*cell); ok && c.mailbox.isClosed() {
		s.standIns.Delete(actor)
	}
}

// withStandIn returns the stand-in (the virtual ref that represents an actor) for pid, or pid if it
// has none. Both refs have the same location, but programs know only the stand-in.
func withStandIn(pid PID) PID {
	if pid.p == nil {
		return pid
	}
	if c, ok := pid.p.t.(*cell); ok && c.parent == c.sys.system {
		if front, ok := c.sys.standIns.Load(pid.p); ok {
			return PID{p: front.(*process)}
		}
	}
	return pid
}
