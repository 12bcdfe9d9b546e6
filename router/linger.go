package router

import "github.com/troupe-go/troupe/actor"

// A pool of troupe.Workers lingers when its node leaves while jobs wait in the dispatcher: the pool stays a routee, and its free
// workers take jobs, until those jobs have left or the pool has no more time. If all nodes stop, the last node would otherwise
// get the whole backlog. A fixed part of the backlog, on the other hand, might be more than a leaving pool can finish.

// backlogPassed tells the router actor that the jobs for which a pool lingers have left the dispatcher.
type backlogPassed struct{}

// linger is called for a routee that the source no longer lists. It reports whether the routee stays for now.
func (a *routerActor) linger(ctx *actor.Context, m *routee) bool {
	if m.backlog != nil {
		return true
	}
	d, h := a.ref.dispatcher, a.ref.hosts
	if d == nil || d.queue.Len() == 0 || !a.canLinger(m.ref) {
		return false
	}
	h.mu.Lock()
	h.Linger(m.ref)
	h.mu.Unlock()
	self := ctx.Self()
	m.backlog = d.queue.Barrier()
	m.backlog.Notify(func() { _ = self.Offer(backlogPassed{}, nil) }) // the next review makes up for a loss
	return true
}

func (a *routerActor) canLinger(pool actor.PID) bool {
	if isLeaving := a.cfg.workers.IsLeaving; isLeaving == nil || !isLeaving(pool) {
		return false
	}
	h := a.ref.hosts
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.CanLinger(pool)
}

// endLingering removes the lingering pools that are no longer needed or available.
func (a *routerActor) endLingering(ctx *actor.Context) {
	before := len(a.members)
	for i := before - 1; i >= 0; i-- {
		if m := a.members[i]; m.backlog != nil && (m.backlog.IsOpen() || !a.canLinger(m.ref)) {
			a.retire(ctx, i, i+1)
		}
	}
	if len(a.members) < before {
		a.publish(ctx)
	}
}
