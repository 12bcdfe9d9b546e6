package host

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// A route to a suspected host stays open, so its messages go on as soon as that host answers, without the coordinator.
// Meanwhile they wait in the route's queue, where they are still at hand if the shard gets another home.

// Peers returns the hosts to which the routes lead.
func (t *Table) Peers() *failover.Peers { return t.failing.peers }

// Commands says what this node does about repeated commands.
func (t *Table) Commands() failover.Commands { return t.failing.commands }

// Suspect takes the suspected nodes.
func (t *Table) Suspect(set suspicion.Set) {
	wasCalm := t.failing.peers.IsStable(t.sys.Clock().Now())
	t.failing.peers.Suspect(set)
	if !wasCalm || len(set) > 0 {
		t.Review()
	}
}

// StopHolding leaves the held messages to their connections, because this node can't wait for their hosts any longer. Nothing is
// held afterwards, so further calls do nothing.
func (t *Table) StopHolding() {
	if !t.failing.peers.StopHolding() {
		return
	}
	t.Review()
	for i := range t.routes {
		t.settle(&t.routes[i], func(*failover.Peer) bool { return true })
	}
}

// Settle sends a host the messages that were held for it when the hand-off of their shard began. The shard may get no
// other home, as when all nodes stop. Settle reports false while such messages have to wait, and then the marker of the
// hand-off has to wait too.
func (t *Table) Settle(host membership.Node) (settled bool) {
	settled = true
	for i := range t.routes {
		settled = t.settle(&t.routes[i], func(p *failover.Peer) bool { return p.Node == host }) && settled
	}
	return settled
}

// settle is Settle for one route, if its former host matches. The messages for a host that is gone wait for the successor.
func (t *Table) settle(r *route, matches func(*failover.Peer) bool) (settled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &r.bridge
	switch {
	case b.owedTo.IsZero() || !matches(b.peer) || b.peer.IsGone():
	case b.peer.IsHeld():
		return false
	default:
		r.queue.Open(t.towardsHost(r, b.owedTo))
		r.queue.Hold()
		b.owedTo = actor.PID{}
	}
	return true
}

// Review holds or releases the messages of each route, and sends the requests again that are due. It returns the shards
// for whose next home some message or request waits.
func (t *Table) Review() (waiting []uint32) {
	t.failing.peers.Review()
	for i := range t.routes {
		if t.review(&t.routes[i]) {
			waiting = append(waiting, uint32(i))
		}
	}
	return waiting
}

func (t *Table) review(r *route) (waits bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &r.bridge
	if r.open && (b.room.holds || b.peer.IsHeld() || b.kept.IsWaiting()) {
		t.flow(r)
	}
	return b.room.holds && r.queue.Len() > 0 || b.kept.IsWaiting()
}

// IsHolding reports whether messages wait for a suspected host, or for its successor.
func (t *Table) IsHolding() bool {
	if t.exempt.Load() == 0 {
		return false
	}
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		holds := r.bridge.room.held > 0
		r.mu.Unlock()
		if holds {
			return true
		}
	}
	return false
}

// NoteGrant takes the home of a shard with its epoch. A host that has lost its lease may get the shard again, and its
// former entities answer nothing more.
func (t *Table) NoteGrant(shard uint32, home membership.Node, epoch actor.Epoch) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	b := &r.bridge
	if !b.epoch.Older(epoch) {
		return
	}
	again := !b.epoch.IsZero() && b.peer != nil && b.peer.Node == home
	b.epoch, b.replaced = epoch, b.replaced || again
	if again && r.open {
		t.flow(r)
	}
}

// flow passes the buffered messages of an open route on, behind the requests that are due, unless all have to wait. The
// caller holds the lock.
func (t *Table) flow(r *route) {
	b := &r.bridge
	if !b.peer.IsHeld() {
		t.requeueDue(r)
	}
	deduplicates := failover.Yes
	if b.room.repeats {
		deduplicates = t.failing.peers.Deduplicates(b.peer)
	}
	if deduplicates == failover.No {
		t.abandonCommands(r)
	}
	b.room.holds = b.peer.IsHeld() || deduplicates == failover.Unknown
	switch {
	case b.room.holds:
		b.room.allowance = &b.peer.Allowance
		r.queue.Hold()
		return
	case r.target.IsZero():
		t.flowHere(r)
	default:
		r.queue.Open(t.towardsHost(r, r.target))
	}
	if r.queue.Len() == 0 {
		b.room.allowance = nil
	}
}

// flowHere passes the buffered messages to the hosted shard. The caller holds the lock.
func (t *Table) flowHere(r *route) {
	r.queue.Hold()
	waiting := r.queue.Remove(nil) // their room is free before they go into the buffers of their entities
	t.release(waiting)
	for _, m := range waiting {
		if t.pass(m) {
			found := r.local.records.get(m.ID)
			_ = r.deliver(m, &found) // a drop is counted
		}
	}
}

// towardsHost returns the target that leads to the inbox of a route's latest home. The caller holds the lock.
func (t *Table) towardsHost(r *route, inbox actor.PID) forward.Target[Message] {
	peer := r.bridge.peer
	return func(m Message, _ bool) (*actor.Latch, error) {
		if !t.pass(m) {
			return nil, nil
		}
		m.MayBlock = true
		retry, err := Retry(t.forwardAsk(r, peer, inbox, m))
		if retry != nil {
			m.ticket().Return()
		}
		return retry, err
	}
}

// pass reports whether a message may leave the buffer of its route. An ask that has timed out there is dropped, because its
// error says that it was never sent.
func (t *Table) pass(m Message) bool {
	passes := m.ticket().Pass()
	if !passes {
		_ = t.drop(m, actor.DropUnreachable) // the drop is counted
	}
	return passes
}

// requeueDue puts the requests that have to be sent again ahead of the buffered messages. The caller holds the lock.
func (t *Table) requeueDue(r *route) {
	b := &r.bridge
	var again []Message
	for _, due := range b.kept.TakeDue(b.replaced) {
		m := due.Message
		m.AtOnce = true
		b.room.exempt(&m, &wait{held: true, repeats: due.Kind})
		b.room.withhold(&m)
		b.room.repeats = b.room.repeats || due.Kind == failover.Command
		again = append(again, m)
	}
	b.replaced = false
	r.queue.Prepend(again...)
}

// abandonCommands ends the asks whose commands can't be sent again. The caller holds the lock.
func (t *Table) abandonCommands(r *route) {
	abandoned := r.queue.Remove(Message.repeatsCommand)
	r.bridge.room.repeats = false
	r.bridge.room.held = max(r.bridge.room.held-len(abandoned), 0)
	t.release(abandoned)
	for _, m := range abandoned {
		err := fmt.Errorf("entity %s/%s: %w: its host has failed, and the command is perhaps done; it isn't sent again, because some host doesn't deduplicate: "+
			"set RememberCommands on all hosts", t.name, m.ID, actor.ErrTimeout)
		asker.Refuse(t.sys, t.recipient(m.ID), m.Msg, m.From, actor.DropUnreachable, err)
	}
}

// IsCalm reports whether no route needs a [Table.Review].
func (t *Table) IsCalm(now time.Time) bool {
	return t.exempt.Load() == 0 && t.failing.peers.IsStable(now)
}
