package actor

// Pending returns how many messages are waiting in the actor's mailbox, and whether the
// actor is handling one or about to. The numbers may be out of date when the caller reads
// them. Pending doesn't block and is safe for concurrent use.
//
// ok is false if the numbers can't be known, because the actor is on another node or the
// ref is virtual. It is also false if the actor handles no messages, because it has
// stopped, or has failed and hasn't been restarted or resumed yet.
func (r Ref[M]) Pending() (waiting int, busy, ok bool) { return r.p.pending() }

// pending is [Ref.Pending]. p may be nil.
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

// mailboxBehind returns the actor of this node whose mailbox gets all messages to a target. It returns nil if there is no
// such actor, or the actor handles no messages.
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

// withoutStandIn returns the actor behind a stand-in, such as the front of a singleton's proxy, and other targets unchanged.
func withoutStandIn(t target) target {
	if v, ok := t.(*virtualTarget); ok {
		if traits := v.ref.Traits(); traits.StandsIn {
			return traits.Front.Actor().p.t
		}
	}
	return t
}

// addStandIn records the ref of the stand-in in front of a child of /system, until that actor stops.
func (s *System) addStandIn(actor, front *process) {
	s.standIns.Store(actor, front)
	if c, ok := actor.t.(*cell); ok && c.mailbox.isClosed() {
		s.standIns.Delete(actor)
	}
}

// withStandIn returns the ref of the stand-in in front of an actor, and other refs unchanged. Both have one
// location, and programs know only the stand-in.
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
