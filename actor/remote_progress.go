package actor

// Receipt returns a latch that opens when the user messages that this node has sent so far to the node of an
// actor have arrived there, or are lost. A protocol waits for it before it sends a message again. The latch is
// open already for an actor of this node.
//
// Receipt is for Troupe's own packages. It keeps working, but programs don't need it.
func Receipt(to PID) *Latch {
	if l := progressOf(to); l != nil {
		return l.Receipt()
	}
	arrived := &Latch{}
	arrived.Open()
	return arrived
}

// Arrivals returns a number that changes whenever data of user messages arrives from the node of an actor. A
// protocol that waits for an answer from there gives up only when the number stands still. It is 0 for an actor of
// this node.
//
// Arrivals is for Troupe's own packages. It keeps working, but programs don't need it.
func Arrivals(from PID) uint64 {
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

// progressLink is a [Link] that knows how far the messages between two nodes have come.
type progressLink interface {
	Receipt() *Latch
	Arrivals() uint64
	Enqueued() uint64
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
