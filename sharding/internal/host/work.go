package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// works reports whether work keeps an entity without recent messages from being idle. The entity stays for PassivateAfter
// after its work was last seen, which bridges the pauses between the steps of a job. The caller holds the route's lock.
func (sh *shard) works(r *record, now time.Time) bool {
	if sh.visitor.IsWorking(r.pid) {
		rare := r.rareFields()
		if rare.work == nil || rare.work.unusedFrom != r.unusedFrom {
			rare.work = &longWork{unusedFrom: r.unusedFrom, until: now.Add(sh.settings.WorkMax - sh.settings.PassivateAfter)}
		}
		rare.work.seen = now
	}
	if r.rare == nil || r.rare.work == nil {
		return false
	}
	work := r.rare.work
	return now.Before(work.until) && now.Sub(work.seen) < sh.settings.PassivateAfter
}

// Moves implements lifecycle.Host.
func (r *record) Moves() bool { return r.home.observer.moves() }

// moves takes the lock, and reports whether the shard is handed off.
func (s *entitySet) moves() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopping
}

// MayFollow implements lifecycle.Host.
func (r *record) MayFollow(turn lifecycle.Hosted[actor.PID], marker lifecycle.Drain, atMarker bool) bool {
	return r.home.observer.mayFollow(r, turn, marker, atMarker)
}

// mayFollow takes the lock, and reports whether a moving entity stops now.
func (s *entitySet) mayFollow(r *record, turn lifecycle.Hosted[actor.PID], marker lifecycle.Drain, atMarker bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !marker.IsCancelled() && s.mover.observe(r, turn, atMarker, s.lingerGroup.hasCollector(s.mover.now()))
}
