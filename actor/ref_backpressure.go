package actor

import "context"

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
		t.answer(env.msg)
		return t.send(t.outgoing(env), env.from, true)
	case *pathTarget:
		return deliverOrRetry(t.find(), env, atOnce)
	case *virtualTarget:
		notePassedOn(env.from)
		return t.ref.Send(refEnvelope{Msg: env.msg, From: PID{p: env.from}, MayBlock: true, AtOnce: atOnce})
	}
	if atOnce {
		return nil, offerTo(to, env)
	}
	return nil, to.deliver(env)
}

// tellAnonymously is [Ref.Tell].
func (p *process) tellAnonymously(msg any) {
	if c, ok := p.t.(*cell); ok {
		_ = c.deliver(envelope{msg: msg}) // a drop has been counted
		return
	}
	_ = p.tell(envelope{msg: msg}, false, nil) // as above
}

// tellWith is [Ref.TellContext]. p may be nil.
func (p *process) tellWith(ctx context.Context, msg any) {
	if p != nil {
		p.tellAnonymously(p.sys.carriedBy(ctx).On(msg))
	}
}

// tryTell is [Ref.TryTell].
func (p *process) tryTell(msg any) error {
	return p.t.deliver(envelope{msg: msg})
}

// tell is deliver for a sender that would rather wait than lose the message. It is the one place where a sender blocks
// for a connection or a buffer. w is the worker that runs the sender's turn, or nil.
func (p *process) tell(env envelope, atOnce bool, w *worker) error {
	remote, isRemote := p.t.(*remoteTarget)
	if isRemote { // the tracer sees the message once
		remote.answer(env.msg)
		env.msg = remote.outgoing(env)
	}
	for {
		var retry *Latch
		var err error
		if isRemote {
			retry, err = remote.send(env.msg, env.from, true)
		} else {
			retry, err = deliverOrRetry(p.t, env, atOnce)
		}
		if retry == nil {
			return err
		}
		if w != nil && !retry.IsOpen() {
			w.blocking()
		}
		p.sys.exec.Wait(retry)
	}
}

func (runtimeOf) Tell(to PID, e refEnvelope) error {
	return to.p.tell(envelope{msg: e.Msg, from: e.From.p}, e.AtOnce, nil)
}

// readyBacklog is the length from which a mailbox takes no messages that other receivers have no room for.
const readyBacklog = 64

// readyLink is a [Link] that knows whether its node takes messages.
type readyLink interface{ IsReady() bool }

func (runtimeOf) IsReady(to PID) bool {
	if to.p == nil {
		return false
	}
	if remote, ok := to.p.t.(*remoteTarget); ok {
		link, knows := remote.link.(readyLink)
		return knows && link.IsReady()
	}
	c := mailboxBehind(to.p.t)
	if c == nil {
		return false
	}
	limit := readyBacklog
	if bounded := c.mailbox.special; bounded != nil && bounded.Max > 0 {
		limit = min(limit, bounded.Max)
	}
	return c.mailbox.length() < limit
}
