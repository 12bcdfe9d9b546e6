package host

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/base/pace"
)

const (
	// scansPerUnit is how many records a scan reads in the time of one unit of a pace.Job.
	scansPerUnit = 16
	// scansPerLock is how many records a scan reads before it lets senders take the route's lock.
	scansPerLock = 1024
)

// sweep passivates the entities of a shard that meet a condition. If the node runs many entities of the type, the type's pacer
// runs the sweep: first a scan, then the stops. The functions matches and stop run under the route's lock.
type sweep struct {
	// scanBy and stopBy are the due times of the two parts. The zero time means as soon as possible.
	scanBy, stopBy time.Time
	// matches is called for active entities, in the scan and again before the stop.
	matches func(r *record) bool
	// stop begins the passivation. If the entity keeps running after all, entitySet.acknowledge must follow.
	stop func(r *record)
	// ended is called when the last stop has begun. It must not block.
	ended func()
}

// sweep takes the lock, and runs or queues a sweep.
func (s *entitySet) sweep(w sweep) {
	if !s.counters.hasMany() {
		chosen := s.choose(w)
		s.stopChosen(w, chosen, 0)
		w.ended()
		return
	}
	s.mu.Lock()
	units := 1 + s.records.len()/scansPerUnit
	s.mu.Unlock()
	s.pacer.Add(pace.Job{Due: w.scanBy, Units: units, Whole: true, Assisted: true, Start: func(int, int, pace.Step) int {
		s.queueStops(w, s.choose(w))
		return 0
	}})
}

func (s *entitySet) queueStops(w sweep, chosen []candidate) {
	if len(chosen) == 0 {
		w.ended()
		return
	}
	s.pacer.Add(pace.Job{Due: w.stopBy, Units: len(chosen), Acknowledged: true, Assisted: true, Start: func(from, to int, step pace.Step) int {
		pending := s.stopChosen(w, chosen[from:to], step)
		clear(chosen[from:to]) // frees the records
		if to == len(chosen) {
			w.ended()
		}
		return pending
	}})
}

// candidate is a record with its time of start, so that candidates can be sorted without the lock.
type candidate struct {
	since int64
	r     *record
}

// choose takes the lock, and returns the entities that match, in the order of their starts.
func (s *entitySet) choose(w sweep) (chosen []candidate) {
	s.scan(func(r *record) {
		if w.matches(r) {
			chosen = append(chosen, candidate{r.since, r})
		}
	})
	slices.SortFunc(chosen, func(a, b candidate) int {
		if a.since != b.since {
			return cmp.Compare(a.since, b.since)
		}
		return strings.Compare(a.r.id, b.r.id)
	})
	return chosen
}

// scan takes the lock, and calls f for the active entities in no particular order. It releases the lock now and then, so it may
// miss entities that start meanwhile.
func (s *entitySet) scan(f func(r *record)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	read := 0
	for r := range s.records.all() {
		if s.mayPassivate(r) {
			f(r)
		}
		read++
		if read%scansPerLock == 0 {
			s.mu.Unlock()
			s.mu.Lock()
		}
	}
}

func (s *entitySet) mayPassivate(r *record) bool {
	return r.state == active && !r.removed && !s.stopping
}

// stopChosen takes the lock, and stops those of the entities that still match. It returns how many of them the step waits for.
func (s *entitySet) stopChosen(w sweep, chosen []candidate, step pace.Step) (pending int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range chosen {
		if s.mayPassivate(c.r) && w.matches(c.r) {
			pending += s.awaitStop(c.r, step)
			w.stop(c.r)
		}
	}
	return pending
}

// awaitStop makes a step wait for the end of an entity, and returns 1. For an entity that is busy, and might stay so, it
// returns 0. The caller holds the lock.
func (s *entitySet) awaitStop(r *record, step pace.Step) int {
	if step == 0 || r.state != active || inTurn(r) || s.visitor.IsWorking(r.pid) {
		return 0
	}
	s.acknowledge(r)
	r.step = step
	return 1
}

// evictAll stops the entities for which the shard's share of EntitiesMax has become too small. New entities wait for their permits
// meanwhile, so the limit holds. The caller holds the lock.
func (s *entitySet) evictAll(ids []string) {
	if !s.counters.hasMany() {
		for _, id := range ids {
			s.stop(id)
		}
		return
	}
	ids = slices.Clone(ids) // the policy may reuse the slice
	s.pacer.Add(pace.Job{Units: len(ids), Acknowledged: true, Start: func(from, to int, step pace.Step) (pending int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, id := range ids[from:to] {
			if r := s.records.get(id); r != nil && !s.stopping {
				pending += s.awaitStop(r, step)
				s.stop(id)
			}
		}
		return pending
	}})
}
