package host

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// explain returns why messages for an entity wait on this node, or else where they go.
func (t *Table) explain(shard uint32, id string) (next actor.PID, cause error) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.local
	switch {
	case s == nil && r.open:
		return r.target, nil
	case s == nil && r.queue.Len() == 0:
		return next, nil
	case s == nil:
		return next, cmp.Or(t.region.WhyNoHome(), fmt.Errorf("shard %d of %q has no home yet: it is moving, its host has died, or no node can host it", shard, t.name))
	case s.stopping || !r.open:
		return next, fmt.Errorf("shard %d of %q is being handed off", shard, t.name)
	}
	if h, _ := s.formerHostOf(id); h != nil {
		return next, fmt.Errorf("the entity finishes its work on %s, the former host of its shard", cmp.Or(h.Region.Location().Addr, "this node"))
	}
	e := s.records.get(id)
	if e == nil {
		return next, nil
	}
	if cause := t.obstacle(s, e); cause != nil {
		return next, cause
	}
	switch e.state {
	case starting:
		return next, errors.New("the entity is still starting")
	case passivating:
		return next, errors.New("the entity is finishing its work before it is passivated")
	}
	return e.pid, nil
}

// obstacle returns the trouble that keeps an entity from starting, or nil. The caller holds the lock.
func (t *Table) obstacle(s *entitySet, r *record) error {
	switch {
	case r.state == backingOff && r.rare.failure != nil:
		return fmt.Errorf("the entity has failed, and waits for the end of its backoff: %v", r.rare.failure)
	case r.state != starting || !r.pid.IsZero():
		return nil
	case r.permit == permitWanted:
		return fmt.Errorf("the node runs EntitiesMax (%d) entities, and waits for one of them to stop", t.capacity.max)
	}
	return t.shardObstacle(s)
}

// shardObstacle returns the trouble that keeps all new entities of a shard from starting, or nil.
func (t *Table) shardObstacle(s *entitySet) error {
	if s.leaseErr != nil {
		return fmt.Errorf("shard %d of %q waits for its lease: %v", s.number, t.name, s.leaseErr)
	}
	if s.awaitsIDs() {
		return fmt.Errorf("shard %d of %q waits for a former host to say which entities still run there", s.number, t.name)
	}
	return t.store.errOf(s.number)
}

// refuseLateAsks answers the asks of other nodes that wait here because of some trouble, and whose
// askers give up before the given time. Only this node can tell them the cause.
func (t *Table) refuseLateAsks(before time.Time) {
	if t.Waiting() == 0 {
		return
	}
	now, noHome := t.sys.Clock().Now(), t.region.WhyNoHome()
	var answers []func()
	take := func(remove func(match func(Message) bool) []Message, cause error, retryAt time.Time) {
		if cause == nil {
			return
		}
		late := remove(func(m Message) bool {
			deadline, known := actor.AskDeadline(m.From)
			return known && !m.From.IsLocal() && deadline.Before(before) && (retryAt.IsZero() || deadline.Before(retryAt))
		})
		if len(late) > 0 {
			answers = append(answers, func() { t.refuseAll(late, fmt.Errorf("%w: %v", actor.ErrTimeout, cause)) })
		}
	}
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		if s := r.local; s == nil {
			take(r.queue.Remove, noHome, time.Time{})
		} else if t.shardObstacle(s) != nil || now.Before(s.backoffEnd) {
			for _, e := range s.sorted(func(e *record) bool { return len(e.buffered) > 0 }) {
				var retryAt time.Time
				if e.state == backingOff {
					retryAt = e.rare.until
				}
				take(e.takeMatching, t.obstacle(s, e), retryAt)
			}
		}
		r.mu.Unlock()
	}
	for _, answer := range answers {
		answer()
	}
}
