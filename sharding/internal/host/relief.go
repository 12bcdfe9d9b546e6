package host

import (
	"math"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// While the heap is crowded, idle entities are passivated, the least recently used first, but only entities that recover their state. A round
// follows only if the heap has changed since the last round, so a heap that something else fills causes no churn.
// If a round had to spare some of its entities, the next tick chooses as many other entities.

const (
	// reliefChange is the change of the heap, as a part of its limit, that justifies another round.
	reliefChange = 1.0 / 64
	// reliefSamples is how many entities suffice to tell which entities are the least recently used.
	reliefSamples = 4096
	// stopsPerStart is how many overdue stops the start of an entity takes on, so that starts can't outrun a paced passivation.
	stopsPerStart = 2
)

// noteStart records the start of an entity, and makes room if the heap is crowded. The caller holds no lock.
func (t *Table) noteStart() {
	t.counters.era.Add(1)
	t.account.NoteStart()
	t.relieve(false)
	t.pacer.Assist(stopsPerStart)
}

// relieveAtTick is the region's periodic call of relieve. That may wait for a garbage collection, which takes seconds with a
// million entities, so the region leaves the wait to another goroutine.
func (t *Table) relieveAtTick() {
	if t.counters.hasMany() && t.account.Heap.Crowding().Share > 0 {
		t.sys.Executor().Go(func() { t.relieve(true) })
		return
	}
	t.relieve(true)
}

// relieve runs a round if one is due. A periodic call also repeats a vain round. The caller holds no lock.
func (t *Table) relieve(periodic bool) {
	r, heap := &t.relief, &t.account.Heap
	if !r.enabled || !t.counters.recoverable.Load() || r.sweeps.Load() > 0 || !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()
	crowding := heap.Crowding()
	stopped, spared := r.stopped.Load(), r.spared.Load()
	allSpared := stopped == 0 && spared > 0 // a collection would show nothing new
	if crowding.Share > 0 && (r.level == 0 || periodic && r.pending && !allSpared) {
		r.pending = !heap.Verify()
		crowding = heap.Crowding()
	}
	switch {
	case crowding.Share == 0:
		r.level = 0
	case math.Abs(crowding.Level-r.level) >= reliefChange, periodic && r.vain:
		r.pending = t.passivateOldest(crowding.Share)
		r.level, r.vain = crowding.Level, !r.pending
	case !periodic || !r.ticked: // the chosen entities may not have had their turns yet
	case stopped == 0: // messages may also have reached all chosen entities
		r.pending = t.passivateOldest(r.share)
	case spared > 0:
		r.pending = t.passivateOldest(r.share * float64(spared) / float64(spared+stopped))
	}
	r.ticked = r.ticked || periodic
}

// passivateOldest passivates a share of the idle entities that recover their state, and reports whether there were any. The caller
// holds the lock of the relief.
func (t *Table) passivateOldest(share float64) bool {
	streaming, _ := flow.OwnersOf(t.sys) // nil only if the system has ended
	era := t.counters.era.Add(1)
	ageOf := func(r *record) int32 { return int32(era - r.lastUsed) } // negative for a use during this round
	mayStop := func(r *record) bool {
		if !r.recoverable || ageOf(r) <= 0 {
			return false
		}
		waiting, busy, _ := r.pid.Pending()
		return waiting == 0 && !busy && !streaming.Has(r.pid) && !t.visitor.IsWorking(r.pid)
	}
	var sets []*entitySet
	t.eachHosted(func(s *entitySet) { sets = append(sets, s) })
	var ages []int32
	for i := 0; i < len(sets) && len(ages) < reliefSamples; i++ {
		sets[i].scan(func(r *record) {
			if mayStop(r) {
				ages = append(ages, ageOf(r))
			}
		})
	}
	if len(ages) == 0 {
		return false
	}
	slices.Sort(ages)
	least := ages[int((1-share)*float64(len(ages)-1))]
	t.relief.share, t.relief.ticked = share, false
	t.relief.stopped.Store(0)
	t.relief.spared.Store(0)
	t.relief.sweeps.Add(int64(len(sets)))
	for _, s := range sets {
		s.sweep(sweep{
			matches: func(r *record) bool { return ageOf(r) >= least && mayStop(r) },
			stop:    func(r *record) { t.passivateIfIdle(s, r) },
			ended:   func() { t.relief.sweeps.Add(-1) },
		})
	}
	return true
}

// passivateIfIdle passivates an entity unless it has timers or owes an answer, which no recovery restores. Only the entity's turn
// can tell. The caller holds the route's lock.
func (t *Table) passivateIfIdle(s *entitySet, r *record) {
	pid, lastUsed := r.pid, r.lastUsed
	t.visitor.Visit(pid, func(turn lifecycle.Hosted[actor.PID]) {
		isNeeded := turn.Activity().HasTimers || turn.OwesAnswer()
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case !s.mayPassivate(r) || r.pid != pid || r.lastUsed != lastUsed:
			s.acknowledge(r)
		case isNeeded:
			t.relief.spared.Add(1)
			r.lastUsed = t.counters.era.Load() // the next round chooses other entities
			s.acknowledge(r)
		default:
			t.relief.stopped.Add(1)
			s.stop(r.id)
		}
	})
}
