package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Messages reach a remnant beside the route of its shard, under the same lock.

// passToLingerGroup delivers a message if a remnant on this node has its entity. The caller holds the lock.
func (r *route) passToLingerGroup(m Message) (found bool, _ error) {
	for _, s := range r.lingerGroups {
		if at := s.records.get(m.ID); at != nil {
			m.MayBlock, m.mark = false, 0
			return true, r.deliverIn(s, m, &at)
		}
	}
	return false, nil
}

// deliverToLingerGroup takes a message that the shard's host has forwarded. Without the remnant, that host is about to
// start the entity, and the message would come out of order.
func (t *Table) deliverToLingerGroup(m Message) error {
	shard, err := t.ShardOf(m.ID)
	if err != nil {
		return t.drop(m, actor.DropRefused)
	}
	if found, err := t.offerToLingerGroup(shard, m); found {
		return err
	}
	return t.drop(m, actor.DropStopped)
}

func (t *Table) offerToLingerGroup(shard uint32, m Message) (found bool, _ error) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.passToLingerGroup(m)
}

// endLingerGroup takes a remnant that has stopped off its route, and drops the messages that nobody has collected.
func (t *Table) endLingerGroup(s *entitySet) {
	r := &t.routes[s.number]
	r.mu.Lock()
	r.lingerGroups = slices.DeleteFunc(r.lingerGroups, func(other *entitySet) bool { return other == s })
	waiting := s.takeBuffered()
	s.records = records{}
	if t.capacity != nil {
		t.capacity.releaseAll(&s.home)
	}
	r.mu.Unlock()
	t.discard(waiting)
}

// reclaimPermits hurries one remnant if lingering entities have all permits of EntitiesMax.
func (t *Table) reclaimPermits() {
	for i := range t.routes {
		if t.capacity.available() > 0 || t.routes[i].urgeLingerGroup() {
			return
		}
	}
}

// urgeLingerGroup takes the lock, and hurries the first remnant that has a permit. It reports whether there is such a remnant.
func (r *route) urgeLingerGroup() (found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.lingerGroups {
		if len(s.ids(func(e *record) bool { return e.permit == permitHeld })) > 0 {
			s.forceMoves()
			return true
		}
	}
	return false
}

// lingerGroupOf returns the remnant of a grant, or nil.
func (t *Table) lingerGroupOf(shard uint32, epoch actor.Epoch) *entitySet {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.lingerGroups {
		if s.epoch == epoch {
			return s
		}
	}
	return nil
}

// newFormerHost returns the way to a remnant, whose node has the inbox.
func (t *Table) newFormerHost(shard uint32, at Former, inbox actor.PID) *formerHost {
	r := &t.routes[shard]
	from := &formerHost{Former: at, inbox: inbox, queue: t.newQueue(&r.mu, t.NewRoom())}
	from.target = t.towards(from.inbox)
	if at.Region.IsLocal() {
		from.target = func(m Message, _ bool) (*actor.Latch, error) { // the inbox would take the lock again
			if found, err := r.passToLingerGroup(m); found {
				return nil, err
			}
			return nil, t.drop(m, actor.DropStopped)
		}
	}
	return from
}
