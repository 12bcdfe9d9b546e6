package actor

import "math"

// Receipt returns a latch that opens once all user messages sent so far to the node of the actor to
// have arrived there or are lost. Protocols wait for the latch before they resend a message. For a
// local actor, the latch is already open.
func (direct) Receipt(to PID) *Latch {
	if l := progressOf(to); l != nil {
		return l.Receipt()
	}
	arrived := &Latch{}
	arrived.Open()
	return arrived
}

// Arrivals returns a counter that changes whenever user-message data arrives from the node of the
// actor from. A protocol that waits for an answer from that node can keep waiting as long as the
// counter changes. For a local actor, Arrivals returns 0.
func (direct) Arrivals(from PID) uint64 {
	if l := progressOf(from); l != nil {
		return l.Arrivals()
	}
	return 0
}

// Enqueued implements handle.Refs.
func (runtimeOf) Enqueued(to PID) uint64 {
	if l := progressOf(to); l != nil {
		return l.Enqueued()
	}
	return 0
}

// Departed implements handle.Refs.
func (runtimeOf) Departed(to PID) uint64 {
	if l := progressOf(to); l != nil {
		return l.Departed()
	}
	return 0
}

// SizeLimits implements handle.Refs.
func (runtimeOf) SizeLimits(to PID) (frame, message int) {
	if l := progressOf(to); l != nil {
		return l.SizeLimits()
	}
	return math.MaxInt, math.MaxInt
}

// progressLink is implemented by a link that can report the progress of message transfer to and
// from its node.
type progressLink interface {
	Receipt() *Latch
	Arrivals() uint64
	Enqueued() uint64
	Departed() uint64
	SizeLimits() (frame, message int)
}

// progressOf returns the link to an actor if it is a progressLink, and otherwise nil.
func progressOf(pid PID) progressLink {
	if pid.p == nil {
		return nil
	}
	t, ok := pid.p.t.(*remoteTarget)
	if !ok {
		return nil
	}
	l, _ := t.link.(progressLink)
	return l
}
