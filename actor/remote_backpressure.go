package actor

// patientHandler is a [Handler] of Troupe's own that passes the back-pressure of a connection on to senders.
type patientHandler interface {
	// DeliverOrRetry is Deliver for a sender that can wait; see [TellOrRetry]. trace may be empty.
	DeliverOrRetry(msg any, from PID, trace Trace, atOnce bool) (retry *Latch, err error)
}

// TellOrRetry is [Ref.TellFrom] for a forwarder that keeps the message while the connection or buffer on its way is
// full. In that case it returns a latch, which opens when the caller should try again. It returns no latch once the
// way has stalled; the message is a dead letter then. With atOnce it never blocks, like [Ref.Offer].
//
// TellOrRetry is for Troupe's own packages. It keeps working, but programs don't need it.
func TellOrRetry(to PID, msg any, from PID, atOnce bool) (retry *Latch, err error) {
	if to.p == nil {
		return nil, ErrNoRecipient
	}
	return deliverOrRetry(to.p.t, envelope{msg: msg, from: from.p}, atOnce)
}

func deliverOrRetry(to target, env envelope, atOnce bool) (retry *Latch, err error) {
	switch t := to.(type) {
	case *remoteTarget:
		t.answer()
		return t.link.Send(t.outgoing(env), PID{p: env.from}, true)
	case *pathTarget:
		return deliverOrRetry(t.find(), env, atOnce)
	case *virtualTarget:
		if t.patientHandler != nil {
			msg, trace := traceOf(env.msg)
			return t.patientHandler.DeliverOrRetry(msg, PID{p: env.from}, trace, atOnce)
		}
	}
	if atOnce {
		return nil, offerTo(to, env)
	}
	return nil, to.deliver(env)
}

// tell is deliver for a sender that would rather wait than lose the message. w is the worker that runs the sender's
// turn, or nil.
func (p *process) tell(env envelope, w *worker) {
	for {
		retry, _ := deliverOrRetry(p.t, env, false) // a drop has been counted
		if retry == nil {
			return
		}
		if w != nil && !retry.IsOpen() {
			w.blocking()
		}
		p.sys.exec.Wait(retry)
	}
}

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

// progressLink is a [Link] that knows how far the messages between two nodes have come.
type progressLink interface {
	Receipt() *Latch
	Arrivals() uint64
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
