package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/sharding/internal/life"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// touch tells the eviction policy, if there is one, that an entity is needed. The policy stops
// another entity if the shard has too many. r is nil for a new entity.
func (s *entitySet) touch(id string, r *record) {
	if s.policy == nil {
		return
	}
	s.touched = true
	s.policy.resize(s.capacity.share())
	s.policy.touch(id, r != nil && r.isActive())
	if r != nil && r.life.IsStopPending() {
		r.note(life.Used)
	}
}

// evictOldest stops the entity that has run the longest, and reports whether there was one.
func (s *entitySet) evictOldest() bool {
	running := s.sorted((*record).isActive)
	if len(running) > 0 {
		s.stop(running[0].id)
	}
	return len(running) > 0
}

// passivate stops an entity that has called [Passivate], after it has finished its work. During a
// hand-off the entity is stopping anyway, and only loses its right to linger without a deadline.
func (s *entitySet) passivate(entity actor.PID) {
	switch r := s.recordOf(entity); {
	case r == nil:
	case s.handOff.MovesByEntity():
		s.mover.step(r, s.now(), move.Force{})
	case (r.isActive() || r.life.IsStarting()) && !s.handOff.IsClosed():
		s.stop(r.id)
	}
}

// mayPassivate reports whether a sweep may choose an entity.
func (s *entitySet) mayPassivate(r *record) bool { return r.isActive() && !s.handOff.IsClosed() }

// awaitStop makes a step of the pacer wait until an entity has stopped, and returns 1. It returns 0
// instead for a busy entity, which might take arbitrarily long.
func (s *entitySet) awaitStop(r *record, step overload.Step) int {
	if step == 0 || !r.isActive() || inTurn(r) || s.visitor.IsWorking(r.pid) {
		return 0
	}
	s.acknowledge(r)
	r.step = step
	return 1
}

// acknowledge tells the pacer's step that waits for an entity, if any, that the entity has stopped
// or isn't going to.
func (s *entitySet) acknowledge(r *record) {
	s.pacer.Done(r.step)
	r.step = 0
}

// works reports whether background work keeps an entity without recent messages from being idle.
// The entity stays for PassivateAfter after its work was last seen, which bridges the pauses between
// the steps of a job.
func (s *entitySet) works(r *record, now time.Time) bool {
	if s.visitor.IsWorking(r.pid) {
		rare := r.rareFields()
		if rare.work == nil || rare.work.unusedFrom != r.unusedFrom {
			rare.work = &longWork{unusedFrom: r.unusedFrom, until: now.Add(s.settings.WorkMax - s.settings.PassivateAfter)}
		}
		rare.work.seen = now
	}
	if r.rare == nil || r.rare.work == nil {
		return false
	}
	work := r.rare.work
	return now.Before(work.until) && now.Sub(work.seen) < s.settings.PassivateAfter
}
