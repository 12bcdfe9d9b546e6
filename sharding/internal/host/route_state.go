package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// hold implements [Table.Hold].
func (r *route) hold() {
	r.mu.Lock()
	if r.limits.holding && !r.limits.repeats && r.queue.Len() > 0 {
		r.owedTo = r.target
	}
	r.pauseLocked()
	r.target, r.former, r.limits.holding = actor.PID{}, r.target, false
	r.endDeferralLocked()
	if r.queue.IsPaced() {
		r.since = r.now()
	}
	r.queue.Hold()
	r.mu.Unlock()
	r.sending.Lock() // waits for the senders that are still writing to the connection
	defer r.sending.Unlock()
}

// maxDeferOpen is how long the opening of a route waits for the answers to asks that were sent to
// the former host. A limit is needed, because an entity may answer much later, or never.
const maxDeferOpen = 2 * time.Second

// open implements [Table.Open].
func (r *route) open(target actor.PID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.passedAsks == 0 {
		r.openLocked(target)
		return
	}
	// If the former host had already stopped the shard, it forwards those asks to the new host. Later
	// messages must not overtake them, so the route opens only when they are answered.
	r.endDeferralLocked()
	r.deferred = &target
	r.gauges.Paced.Add(1) // makes a leaving node wait
	r.sys.Clock().AfterFunc(maxDeferOpen, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.deferred == &target {
			r.openLocked(target)
		}
	})
}

func (r *route) endDeferralLocked() {
	if r.deferred != nil {
		r.deferred = nil
		r.gauges.Paced.Add(-1)
	}
}

func (r *route) openLocked(target actor.PID) {
	r.endDeferralLocked()
	here := target.IsZero()
	if r.state == routeClosed || here && r.local == nil {
		return // the shard has just stopped, and the region is about to be notified
	}
	r.state, r.target = routeOpen, target
	if r.queue.Len() > 0 && !r.queue.IsPaced() {
		r.counters.homes.Add(1)
		r.counters.findingHomes.Add(int64(r.now().Sub(r.since)))
	}
	r.stall.Reset()
	formerPeer := r.peer
	if here {
		r.localOpened, r.peer = true, r.peers.Of(r.settings.Self)
		r.peer.SetDeduplicates(r.settings.Commands.Deduplicated)
	} else {
		r.dropAfterLeaseLossLocked()
		r.peer = r.peers.Of(nodeOf(target))
	}
	r.replaced, r.owedTo = r.replaced || r.peer != formerPeer, actor.PID{}
	r.flushLocked()
}

// close makes the route drop all further messages, and returns those that were queued.
func (r *route) close() []Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state, r.limits.holding = routeClosed, false
	r.queue.Hold()
	return r.queue.Remove(nil)
}

// takeQueued removes and returns all queued messages.
func (r *route) takeQueued() []Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.queue.Remove(nil)
}

func (r *route) recordLeaseLoss() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leaseLoss = leaseLoss{at: r.now(), homeless: true}
}

// dropAfterLeaseLossLocked drops the queued messages from other nodes if this node has lost the
// shard together with its lease; see [leaseLoss].
func (r *route) dropAfterLeaseLossLocked() {
	if !r.leaseLoss.homeless && !r.leaseLoss.isRecent(r.sys.Clock()) {
		return
	}
	r.leaseLoss.homeless = false
	if late := r.queue.Remove(func(m Message) bool { return m.hops > 0 }); len(late) > 0 {
		r.soon(func() { r.discard(late) })
	}
}
