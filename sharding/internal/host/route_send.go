package host

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
)

// send delivers, forwards, buffers or drops a message. cached points to the sender's cache of the
// entity's record, which saves a lookup for each message. A Message is large, so the
// functions along this path pass it by pointer. They may change it, but don't keep the pointer.
func (r *route) send(m *Message, cached **record) error {
	r.mu.Lock()
	switch {
	case r.state == routeClosed:
		r.mu.Unlock()
		return r.Drop(*m, actor.DropStopped)
	case r.isLocalLocked(m.hops):
		if !r.local.contains(*cached) {
			*cached = r.local.records.get(m.ID)
		}
		if mailbox := (*cached).blockingMailbox(); mailbox != nil && m.waitsForMailbox() && mailbox.IsFull() {
			return r.awaitMailboxAndUnlock(m, cached, mailbox)
		}
		// The lock is held until the message is in the mailbox, so that the entity can't stop or
		// move in between. The unlock is deferred, because a user's passivation policy may end the
		// goroutine.
		defer r.mu.Unlock()
		return r.deliverLocked(m, cached)
	case r.state == routeOpen && r.local == nil:
		return r.forwardAndUnlock(m, cached)
	}
	return r.awaitHomeAndUnlock(m)
}

// isLocalLocked reports whether the hosted shard accepts a message. hops is 0 for a message of this
// node. At the start of a hand-off, the messages of this node are already held. Messages from other
// nodes are still accepted, because they were sent before those nodes began to hold theirs.
func (r *route) isLocalLocked(hops uint8) bool {
	return r.local != nil && !r.local.handOff.IsClosed() && (r.state == routeOpen || hops > 0 && r.localOpened)
}

// deliverLocked passes a message to the hosted shard, or to the former host on which its entity
// lingers.
func (r *route) deliverLocked(m *Message, cached **record) error {
	if h, state := r.local.formerHostOf(m.ID); state == idForwarded {
		return h.forward(*m)
	}
	return r.deliverToSetLocked(r.local, m, cached)
}

func (r *route) deliverToSetLocked(s *entitySet, m *Message, cached **record) (err error) {
	switch m.Msg.(type) {
	case relay.Batch, relay.DurableBatch:
		err = s.deliverBatch(m, cached)
	default:
		err = s.deliver(m, cached)
	}
	if err == nil {
		r.delivered++
	}
	return err
}

// awaitMailboxAndUnlock delivers a message when the entity's full mailbox has free capacity. It
// waits without the lock, so that the shard's other entities keep receiving their messages.
func (r *route) awaitMailboxAndUnlock(m *Message, cached **record, mailbox lifecycle.MailboxCapacity) error {
	for since, waits := r.now(), true; waits; {
		r.mu.Unlock()
		inTime := mailbox.Await(since)
		r.mu.Lock()
		if r.state == routeClosed || !r.isLocalLocked(m.hops) || !r.local.contains(*cached) || (*cached).blockingMailbox() != mailbox {
			r.mu.Unlock()
			m.AtOnce = true // the entity has stopped or moved, and its successor must not prolong the wait
			return r.send(m, cached)
		}
		waits = inTime && mailbox.IsFull()
	}
	defer r.mu.Unlock()
	return r.deliverLocked(m, cached)
}

// awaitHomeAndUnlock buffers a message until its shard has a home.
func (r *route) awaitHomeAndUnlock(m *Message) error {
	if why := r.Excluded(); why != nil {
		r.mu.Unlock()
		return r.Refuse(*m, why)
	}
	first := r.queue.Len() == 0
	retry, reason, fits := r.queue.TryPush(*m, m.MayBlock)
	if first && fits {
		r.since = r.now()
	}
	r.mu.Unlock()
	switch {
	case retry != nil:
		return retryError{retry}
	case !fits:
		return r.Drop(*m, reason)
	case first:
		r.region.WantHome(r.shard)
	}
	return nil
}

// forwardAndUnlock sends a message along a route that is open to another node.
func (r *route) forwardAndUnlock(m *Message, cached **record) error {
	switch {
	case m.hops > 0 && r.leaseLoss.isRecent(r.sys.Clock()):
		r.mu.Unlock()
		return r.Drop(*m, actor.DropStopped)
	case r.queue.Len() > 0 || r.limits.holding:
		return r.forwardLaterAndUnlock(m, cached)
	case m.hops == 0:
		return r.writeAndUnlock(m)
	}
	// A sender on another node can't wait for a full connection, so its message waits in the queue.
	m.MayBlock = true
	if retry, err := Retry(r.writeAndUnlock(m)); retry == nil {
		return err
	}
	m.MayBlock = false
	r.mu.Lock()
	if r.state != routeOpen || r.local != nil {
		r.mu.Unlock()
		return r.send(m, cached)
	}
	return r.enqueueAndUnlock(m)
}

// forwardLaterAndUnlock handles a message for an open route whose messages have to wait. A message
// that waits for a suspected host is copied, because its sender may change it after sending it.
func (r *route) forwardLaterAndUnlock(m *Message, cached **record) error {
	switch {
	case r.limits.allowance != nil && m.copying == uncopied:
		r.mu.Unlock() // copying resolves the refs in the message, which may use this route
		*m = m.copy(r.sys)
		return r.send(m, cached)
	case m.copying == unencodable:
		return r.writeAndUnlock(m) // the connection refuses the message, and reports the cause
	}
	return r.enqueueAndUnlock(m)
}

// writeAndUnlock passes a message to the connection of the route's target.
func (r *route) writeAndUnlock(m *Message) error {
	target, peer := r.target, r.peer
	r.sending.RLock()
	r.mu.Unlock()
	defer r.sending.RUnlock()
	if m.From.IsZero() {
		return r.forward(target, m)
	}
	return r.forwardAsk(peer, target, m)
}

// forwardAsk forwards a message that may be an ask. If it is an ask of this node that is safe to
// repeat, the route keeps it until it is answered, to send it again if the host fails.
func (r *route) forwardAsk(peer *failover.Peer, inbox actor.PID, m *Message) error {
	if m.hops > 0 {
		return r.forward(inbox, m)
	}
	kind := r.settings.Commands.KindOf(m.Msg)
	if kind == failover.Unsafe {
		return r.forward(inbox, m)
	}
	kept := r.kept.Keep(Message{ID: m.ID, Msg: m.Msg, From: m.From, Origin: m.Origin, sender: m.sender}, kind, m.From, peer)
	if kept == nil {
		return r.forward(inbox, m)
	}
	m.From = kept.Sender()
	return joinRetry(kept.Sent(Retry(r.forward(inbox, m))))
}

// enqueueAndUnlock puts a message behind those that wait for the connection or for a suspected
// host. A sender that may block waits for the connection itself, so that the queue can empty.
func (r *route) enqueueAndUnlock(m *Message) error {
	retry, reason, fits := r.queue.TryPush(*m, m.MayBlock && !r.limits.holding)
	if !fits && m.MayBlock && r.limits.holding {
		retry = r.limits.allowance.Wait()
	}
	if fits && !r.queue.IsPaced() {
		r.queue.Flush()
	}
	exceedsAllowance := !fits && r.limits.allowance != nil
	r.mu.Unlock()
	switch {
	case retry != nil:
		return retryError{retry}
	case exceedsAllowance:
		// The allowance stands in for the connection's buffer, so a sender that pauses for a full
		// connection has to recognise this error too.
		return fmt.Errorf("%w; the entity's host has been silent, and its %w", r.Drop(*m, reason), actor.ErrBackpressure)
	case !fits:
		return r.Drop(*m, reason)
	}
	return nil
}
