package host

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
	"github.com/troupe-go/troupe/sharding/internal/life"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// beginHandOff begins to count the active entities. It returns their number, and the request to stop
// that the caller must send to each of them. watched holds the actors of the other entities, which
// are stopping already or will do so after their start.
func (s *entitySet) beginHandOff() (request lifecycle.Drain, watched map[actor.PID]bool, counted int) {
	watched, cancelled := map[actor.PID]bool{}, &atomic.Bool{}
	s.mover = mover{shared: s.shared, handOff: &s.handOff, marker: lifecycle.Drain{Marker: true, Cancelled: cancelled}}
	for r := range s.records.all() {
		if r.isActive() {
			counted++
		} else if hasActor(r) {
			watched[r.pid] = true
		}
		r.note(life.HandOff)
	}
	s.report(handoff.Counted, handoff.Facts{Entities: counted})
	s.stoppingShards.set(s.pid, limitedStop)
	if s.handOff.MovesByEntity() {
		return s.mover.marker, watched, counted
	}
	return lifecycle.Drain{StashWithin: s.deadlines.Stash(), Cancelled: cancelled}, watched, counted
}

// cancelHandOff lets the entities continue that haven't stopped yet. It returns the effects that are
// left for the shard, in a fixed order that makes simulations repeatable.
func (s *entitySet) cancelHandOff(on occasion) (pending []pendingEffects) {
	s.mover.marker.Cancelled.Store(true)
	s.stoppingShards.remove(s.pid)
	for _, r := range s.sorted(wasToldToMove) {
		if s.states.has(r.id) {
			// The entity may be holding its ticks back, and might never run again without a message.
			r.pid.Tell(s.mover.marker)
		}
		on.Deliverable = r.canServeLate()
		pending = append(pending, s.step(r, life.StopWithdrawn, on))
	}
	for r := range s.records.all() {
		if r.rare != nil {
			r.rare.move = nil
		}
		pending = append(pending, s.step(r, life.Resume, on))
	}
	pending = slices.DeleteFunc(pending, func(p pendingEffects) bool { return p.effects == 0 })
	slices.SortFunc(pending, func(a, b pendingEffects) int {
		return cmp.Or(cmp.Compare(a.effects, b.effects), cmp.Compare(a.r.id, b.r.id))
	})
	return pending
}

// wasToldToMove reports whether an entity was asked to stop by the current hand-off.
func wasToldToMove(r *record) bool {
	return r.life.IsCounted() || hasActor(r) && r.rare != nil && r.rare.move != nil && r.rare.move.IsRunning()
}

// serveDependents adds messages from the route to the buffers of their entities. It then empties each
// buffer that contains an ask of a dependent, and returns the entities that have to start for that.
func (s *entitySet) serveDependents(fromRoute []Message) (stopped []*record) {
	for _, m := range fromRoute {
		r := s.records.get(m.ID)
		if r == nil {
			r = s.add(m.ID)
		}
		r.buffered = append(r.buffered, m)
	}
	for _, r := range s.sorted(func(r *record) bool { return slices.ContainsFunc(r.buffered, s.stoppingShards.waitsFor) }) {
		if r.canServeLate() {
			s.serveLate(r)
		} else if r.life.Phase() != life.Starting {
			stopped = append(stopped, r)
		}
	}
	return stopped
}

// limitEntities gives all entities a deadline, unless they have one.
func (s *entitySet) limitEntities() {
	s.stoppingShards.set(s.pid, limitedStop)
	now := s.now()
	for r := range s.records.all() {
		if hasActor(r) {
			s.mover.step(r, now, move.Force{})
		}
	}
}

// addToBacklog makes the buffered messages of the matching entities a part of the shard's backlog,
// which reaches the next host ahead of all later messages.
func (s *entitySet) addToBacklog(match func(r *record) bool) {
	for _, r := range s.sorted(match) {
		for i := range r.buffered {
			r.buffered[i].inBacklog = true
		}
	}
}

// takeBacklog removes and returns all buffered messages of the entities that have a backlog.
func (s *entitySet) takeBacklog() []Message {
	return takeBuffered(s.sorted(func(r *record) bool {
		return slices.ContainsFunc(r.buffered, func(m Message) bool { return m.inBacklog })
	}))
}
