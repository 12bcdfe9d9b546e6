package host

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// A route stays open while its host is suspected, so its messages continue as soon as that host
// answers, without involving the coordinator. Meanwhile they wait in the route's queue instead of
// the connection, so that they aren't lost if the shard moves to another host.

// review implements [Table.Review] for one route, and reports whether anything waits for a new home.
func (r *route) review() (waits bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == routeOpen && (r.limits.holding || r.peer.IsHeld() || r.kept.IsWaiting()) {
		r.flushLocked()
	}
	return r.limits.holding && r.queue.Len() > 0 || r.kept.IsWaiting()
}

// noteGrant implements [Table.NoteGrant].
func (r *route) noteGrant(home membership.Node, epoch actor.Epoch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.epoch.Older(epoch) {
		return
	}
	sameHost := !r.epoch.IsZero() && r.peer != nil && r.peer.Node == home
	r.epoch, r.replaced = epoch, r.replaced || sameHost
	if sameHost && r.state == routeOpen {
		r.flushLocked()
	}
}

// settle implements [Table.Settle] for one route, if its former host matches. Messages for a host
// that is gone keep waiting for its successor.
func (r *route) settle(matches func(membership.Node) bool) (settled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.owedTo.IsZero() || !matches(r.peer.Node) || r.peer.IsGone():
	case r.peer.IsHeld():
		return false
	default:
		r.queue.Open(r.towardsHost(r.peer, r.owedTo))
		r.queue.Hold()
		r.owedTo = actor.PID{}
	}
	return true
}

// flushLocked sends the queued messages of an open route, behind the asks that are due to be
// repeated. It holds all of them instead if the host is suspected, or if they include repeated
// commands and it isn't known yet whether the host deduplicates those.
func (r *route) flushLocked() {
	if !r.peer.IsHeld() {
		r.requeueDueLocked()
	}
	deduplicates := failover.Yes
	if r.limits.repeats {
		deduplicates = r.peers.Deduplicates(r.peer)
	}
	if deduplicates == failover.No {
		r.abandonCommandsLocked()
	}
	r.limits.holding = r.peer.IsHeld() || deduplicates == failover.Unknown
	switch {
	case r.limits.holding:
		r.limits.allowance = &r.peer.Allowance
		r.queue.Hold()
		return
	case r.target.IsZero():
		r.deliverQueueLocked()
	default:
		r.queue.Open(r.towardsHost(r.peer, r.target))
	}
	if r.queue.Len() == 0 {
		r.limits.allowance = nil
	}
}

// deliverQueueLocked passes the queued messages to the hosted shard.
func (r *route) deliverQueueLocked() {
	r.queue.Hold()
	waiting := r.queue.Remove(nil)
	r.release(waiting) // first, so that the messages fit into the buffers of their entities
	for _, m := range waiting {
		if r.mayLeaveQueue(m) {
			found := r.local.records.get(m.ID)
			_ = r.deliverLocked(&m, &found) // a drop is counted
		}
	}
}

// towardsHost returns a target that sends the route's queued messages to the inbox of peer.
func (r *route) towardsHost(peer *failover.Peer, inbox actor.PID) forward.Target[Message] {
	return func(m Message, _ bool) (*actor.Latch, error) {
		if !r.mayLeaveQueue(m) {
			return nil, nil
		}
		m.MayBlock = true
		retry, err := Retry(r.forwardAsk(peer, inbox, &m))
		if retry != nil {
			m.ticket().Return()
		}
		return retry, err
	}
}

// mayLeaveQueue reports whether a queued message may still be sent. It drops an ask that has timed
// out in the queue, because the asker has been told that its request was never sent.
func (r *route) mayLeaveQueue(m Message) bool {
	passes := m.ticket().Pass()
	if !passes {
		_ = r.Drop(m, actor.DropUnreachable) // the drop is counted
	}
	return passes
}

// requeueDueLocked puts the asks that have to be sent again ahead of the queued messages.
func (r *route) requeueDueLocked() {
	var again []Message
	for _, due := range r.kept.TakeDue(r.replaced) {
		m := due.Message
		m.AtOnce = true
		r.limits.exempt(&m, &wait{held: true, repeats: due.Kind})
		r.limits.withhold(&m)
		r.limits.repeats = r.limits.repeats || due.Kind == failover.Command
		again = append(again, m)
	}
	r.replaced = false
	r.queue.Prepend(again...)
}

// abandonCommandsLocked fails the asks whose commands were about to be repeated, because the new
// host might execute them a second time.
func (r *route) abandonCommandsLocked() {
	abandoned := r.queue.Remove(Message.repeatsCommand)
	r.limits.repeats, r.limits.held = false, max(r.limits.held-len(abandoned), 0)
	r.release(abandoned)
	for _, m := range abandoned {
		err := fmt.Errorf("entity %s/%s: %w: its host has failed, and the command is perhaps done; it isn't sent again, because some host doesn't deduplicate: "+
			"no host may have SkipRecovery", r.name, m.ID, actor.ErrTimeout)
		ref.Refuse(r.sys, r.recipient(m.ID), m.Msg, m.From, actor.DropUnreachable, err)
	}
}
