package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// scansPerUnit is how many records a scan reads in the time of one unit of an overload.Job.
const scansPerUnit = 16

// sweep passivates the entities of a shard that meet a condition. If the node runs many entities,
// stopping them all at once would delay requests, so the pacer runs the sweep in steps: first a scan,
// and then the stops.
type sweep struct {
	guardedSet
	// scanBy and stopBy are the deadlines of the two parts. The zero time means as soon as possible.
	scanBy, stopBy time.Time
	// matches is called under the route's lock for active entities, in the scan and before the stop.
	matches func(s *entitySet, r *record) bool
	// stop is called under that lock to begin the passivation. If the entity keeps running after
	// all, entitySet.acknowledge must follow.
	stop func(s *entitySet, r *record)
	// ended is called when the last stop has begun. It must not block.
	ended func()
}

// run performs the sweep, or passes it to the pacer.
func (w sweep) run() {
	if !w.route.counters.hasMany() {
		w.stopChosen(w.choose(), 0)
		w.ended()
		return
	}
	var units int
	w.with(func(s *entitySet) { units = 1 + s.records.len()/scansPerUnit })
	w.route.pacer.Add(overload.Job{Due: w.scanBy, Units: units, Whole: true, Assisted: true, Start: func(int, int, overload.Step) int {
		w.queueStops(w.choose())
		return 0
	}})
}

func (w sweep) queueStops(chosen []startedRecord) {
	if len(chosen) == 0 {
		w.ended()
		return
	}
	w.route.pacer.Add(overload.Job{Due: w.stopBy, Units: len(chosen), Acknowledged: true, Assisted: true, Start: func(from, to int, step overload.Step) int {
		pending := w.stopChosen(chosen[from:to], step)
		clear(chosen[from:to]) // frees the records
		if to == len(chosen) {
			w.ended()
		}
		return pending
	}})
}

// choose returns the entities that match, in the order of their starts.
func (w sweep) choose() (chosen []startedRecord) {
	w.route.scan(w.set, func(s *entitySet, r *record) {
		if w.matches(s, r) {
			chosen = append(chosen, startedRecord{r.since, r})
		}
	})
	slices.SortFunc(chosen, byStart)
	return chosen
}

// stopChosen stops those of the entities that still match, and returns how many the step waits for.
func (w sweep) stopChosen(chosen []startedRecord, step overload.Step) (pending int) {
	w.with(func(s *entitySet) {
		for _, c := range chosen {
			if s.mayPassivate(c.r) && w.matches(s, c.r) {
				pending += s.awaitStop(c.r, step)
				w.stop(s, c.r)
			}
		}
	})
	return pending
}

// evictPaced stops, in small steps, the entities for which the shard's share of EntitiesMax has
// become too small. New entities wait for their permits meanwhile, so the limit still holds.
func (g guardedSet) evictPaced(ids []string) {
	ids = slices.Clone(ids) // the policy may reuse the slice
	g.route.pacer.Add(overload.Job{Units: len(ids), Acknowledged: true, Start: func(from, to int, step overload.Step) (pending int) {
		g.with(func(s *entitySet) {
			for _, id := range ids[from:to] {
				if r := s.records.get(id); r != nil && !s.handOff.IsClosed() {
					pending += s.awaitStop(r, step)
					s.stop(id)
				}
			}
		})
		return pending
	}})
}
