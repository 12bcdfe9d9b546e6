package host

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/life"
)

// explain returns why the messages for an entity wait, or else the entity's actor.
func (s *entitySet) explain(id string) (next actor.PID, cause error) {
	if h, _ := s.formerHostOf(id); h != nil {
		return next, fmt.Errorf("the entity finishes its work on %s, the former host of its shard", cmp.Or(h.Region.Location().Addr, "this node"))
	}
	r := s.records.get(id)
	if r == nil {
		return next, nil
	}
	switch cause := s.obstacle(r); {
	case cause != nil:
		return next, cause
	case s.saves != nil && r.life.Phase() == life.Waiting:
		return next, errors.New("the entity waits for its state to be loaded")
	case r.life.IsStarting():
		return next, errors.New("the entity is still starting")
	case r.life.WasAskedToStop() || r.life.Phase() == life.Stopped:
		return next, errors.New("the entity is finishing its work before it is passivated")
	}
	return r.pid, nil
}

// obstacle returns the fault or limit that keeps an entity from starting, or nil.
func (s *entitySet) obstacle(r *record) error {
	switch {
	case r.life.HasBackoffTimer() && r.rare.failure != nil:
		return fmt.Errorf("the entity has failed, and waits for the end of its backoff: %v", r.rare.failure)
	case r.life.Phase() != life.Waiting:
		return nil
	case r.life.AwaitsPermit():
		return fmt.Errorf("the node runs EntitiesMax (%d) entities, and waits for one of them to stop", s.capacity.max)
	}
	return s.shardObstacle()
}

// shardObstacle returns the fault that keeps all new entities of the shard from starting, or nil.
func (s *entitySet) shardObstacle() error {
	if s.leaseErr != nil {
		return fmt.Errorf("shard %d of %q waits for its lease: %v", s.number, s.name, s.leaseErr)
	}
	if s.awaitsIDs() {
		return fmt.Errorf("shard %d of %q waits for a former host to say which entities still run there", s.number, s.name)
	}
	return s.store.errOf(s.number)
}
