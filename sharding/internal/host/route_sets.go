package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
)

// attach makes s the hosted shard, whose actor is shard. Messages reach it only after open has delivered
// those that were queued before. Only the first call for s has an effect.
func (r *route) attach(s *entitySet, shard actor.PID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.wasAttached {
		return
	}
	s.pid, s.wasAttached = shard, true
	r.local, r.localOpened, r.leaseLoss = s, false, leaseLoss{}
}

// quiesce makes all further messages for the hosted shard wait, because the shard is about to stop.
// It returns the shard's actor, or the zero PID if this node doesn't host the shard.
func (r *route) quiesce() (shard actor.PID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pauseLocked()
	if r.local != nil {
		r.local.report(handoff.Close, handoff.Facts{})
		shard = r.local.pid
	}
	return shard
}

// resume reverses quiesce, and returns the shard's actor in the same way. Messages reach the shard
// again only after open has delivered those that were queued meanwhile.
func (r *route) resume() (shard actor.PID) {
	r.withHosted(func(s *entitySet) {
		s.report(handoff.Reopen, handoff.Facts{})
		r.localOpened, shard = false, s.pid
	})
	return shard
}

// detach removes an entity set whose actor has stopped, and returns the messages that can't be
// delivered any more. The buffered messages of a hosted shard return to the front of the queue, or
// become the backlog for the next host. Those of a linger group are lost, because no host has
// collected them.
func (r *route) detach(s *entitySet) (lost []Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.handOff.Lingers() {
		r.lingerGroups = slices.DeleteFunc(r.lingerGroups, func(other *entitySet) bool { return other == s })
		return s.clear()
	}
	if r.local != s {
		return nil
	}
	r.local = nil
	if r.target.IsZero() {
		r.pauseLocked()
	}
	s.leaveFormerHosts()
	s.endInheriting()
	if r.state != routeClosed {
		s.backlog = s.takeBacklog()
	}
	waiting := s.clear()
	// After the loss of a lease, only this node's messages may follow the shard. But a message that
	// was in a mailbox no longer shows which node has sent it.
	if r.state == routeClosed || r.leaseLoss.homeless {
		return waiting
	}
	if r.queue.Len() == 0 {
		r.since = r.now()
	}
	r.queue.Prepend(waiting...)
	return nil
}

// offerToLingerGroup delivers a message if its entity belongs to a linger group on this node.
func (r *route) offerToLingerGroup(m Message) (found bool, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.offerToLingerGroupLocked(m)
}

func (r *route) offerToLingerGroupLocked(m Message) (found bool, _ error) {
	for _, s := range r.lingerGroups {
		if e := s.records.get(m.ID); e != nil {
			m.MayBlock, m.mark = false, 0
			return true, r.deliverToSetLocked(s, &m, &e)
		}
	}
	return false, nil
}

// lingerGroupActor returns the actor of the linger group that remains from a grant, or the zero PID.
func (r *route) lingerGroupActor(epoch actor.Epoch) (pid actor.PID) {
	r.eachSet(func(s *entitySet) {
		if s.handOff.Lingers() && s.epoch == epoch {
			pid = s.pid
		}
	})
	return pid
}

// shardActor returns the actor of the hosted shard, or the zero PID.
func (r *route) shardActor() (pid actor.PID) {
	r.withHosted(func(s *entitySet) { pid = s.pid })
	return pid
}

// newFormerHost prepares the forwarding of messages to a linger group on the node of inbox.
func (r *route) newFormerHost(at Former, inbox actor.PID) *formerHost {
	h := &formerHost{Former: at, inbox: inbox, queue: r.newQueue(r.NewRoom()), target: r.towards(inbox)}
	if at.Region.IsLocal() {
		// The shard has returned to this node. The target runs under the route's lock, which the
		// inbox would try to take again.
		h.target = func(m Message, _ bool) (*actor.Latch, error) {
			if found, err := r.offerToLingerGroupLocked(m); found {
				return nil, err
			}
			return nil, r.Drop(m, actor.DropStopped)
		}
	}
	return h
}

// withHandOff calls f under the lock to advance the hand-off of s. If s has then become a linger
// group, the route stops hosting it before any sender can see it.
func (r *route) withHandOff(s *entitySet, f func(s *entitySet)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(s)
	if r.local == s && s.handOff.Lingers() {
		r.local, r.lingerGroups = nil, append(r.lingerGroups, s)
	}
}

// orphans returns the finished entities of the linger group s if the shard has no host that could
// collect them, together with the epoch of the shard's last host.
func (r *route) orphans(s *entitySet) (finished []string, epoch actor.Epoch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == routeClosed || r.state == routeHeld && s.handOff.LimitsEntities() && r.now().Sub(s.lingerGroup.heardAt) >= orphanedAfter {
		finished = s.ids(isFinished)
	}
	if s.lingerGroup.collectorEpoch.Older(s.epoch) {
		return finished, s.epoch
	}
	return finished, s.lingerGroup.collectorEpoch
}

// scansPerLock is how many records a scan reads before it lets senders take the route's lock.
const scansPerLock = 1024

// scan calls f under the lock for each entity of s that may be passivated, in no particular order.
// It releases the lock now and then, so it may miss entities that start meanwhile.
func (r *route) scan(s *entitySet, f func(*entitySet, *record)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	read := 0
	for e := range s.records.all() {
		if s.mayPassivate(e) {
			f(s, e)
		}
		read++
		if read%scansPerLock == 0 {
			r.mu.Unlock()
			r.mu.Lock()
		}
	}
}
