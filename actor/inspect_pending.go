package actor

// Pending returns how many messages are waiting in the actor's mailbox, and whether the
// actor is handling one or about to. The numbers may be out of date when the caller reads
// them. Pending doesn't block and is safe for concurrent use.
//
// ok is false if the numbers can't be known, because the actor is on another node or the
// ref is virtual. It is also false if the actor handles no messages, because it has
// stopped, or has failed and hasn't been restarted or resumed yet.
func (r Ref[M]) Pending() (waiting int, busy, ok bool) {
	if r.p == nil {
		return 0, false, false
	}
	target := withoutStandIn(r.p.t)
	if t, byPath := target.(*pathTarget); byPath {
		target = t.find()
	}
	c, isCell := target.(*cell)
	if !isCell {
		return 0, false, false
	}
	if c.status.isHalted() || c.mailbox.isClosed() {
		return 0, false, false
	}
	return c.mailbox.length(), c.mailbox.busy(), true
}

// standInHandler is an actorHandler that passes every message to its actor, such as the front of a singleton's proxy.
type standInHandler interface {
	actorHandler
	StandsIn()
}

// withoutStandIn returns the actor behind a standInHandler, and other targets unchanged.
func withoutStandIn(t target) target {
	if v, ok := t.(*virtualTarget); ok {
		if h, ok := v.handler.(standInHandler); ok {
			return h.Actor().p.t
		}
	}
	return t
}

// addStandIn records the ref of the standInHandler in front of a child of /system, until that actor stops.
func (s *System) addStandIn(actor, front *process) {
	s.standIns.Store(actor, front)
	if c, ok := actor.t.(*cell); ok && c.mailbox.isClosed() {
		s.standIns.Delete(actor)
	}
}

// withStandIn returns the ref of the standInHandler in front of an actor, and other refs unchanged. Both have one
// location, and programs know only the handler's ref.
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
