package host

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// relief passivates idle entities while the node is low on memory. It chooses only entities that can
// recover their state, beginning with the least recently used.
//
// It works in rounds. A new round begins only if the heap has changed since the last one, so a heap
// that something else fills doesn't make entities stop and start all the time. If a round had to
// spare some of its entities, the next tick chooses as many others.
type relief struct {
	*Table
	sweeps          atomic.Int64 // the number of the last round's sweeps that haven't ended
	stopped, spared atomic.Int64 // how many of the last round's chosen entities were stopped, or kept running

	mu        sync.Mutex // taken before the lock of a route
	level     float64    // how full the heap was at the last round; 0 while memory is plentiful
	share     float64    // the fraction of the idle entities that the last round chose
	pending   bool       // set until a garbage collection has shown the result of the last round
	foundNone bool       // set if the last round found no entity to stop
	ticked    bool       // set if a tick has occurred since the last round began
}

const (
	// reliefChange is the change of the heap, as a fraction of its limit, that justifies another
	// round.
	reliefChange = 1.0 / 64
	// reliefSamples is how many entities are sampled to estimate which are the least recently used.
	reliefSamples = 4096
	// Idle entities are stopped in small batches in the background, so that the stops don't delay
	// other work. If that falls behind its deadline, whoever starts an entity also does stopsPerStart
	// units of the work, such as stopping one idle entity. With more than one stop for each start,
	// the backlog shrinks however fast new entities arrive.
	stopsPerStart = 2
)

// noteStart records the start of an entity, and frees memory if necessary.
func (f *relief) noteStart() {
	f.counters.era.Add(1)
	f.account.NoteStart()
	f.run(false)
	f.pacer.Assist(stopsPerStart)
}

// tick is called periodically by the region. A round may wait for a garbage collection, which takes
// seconds with a million entities, so it then runs on another goroutine.
func (f *relief) tick() {
	if f.counters.hasMany() && f.account.Heap.Crowding().Share > 0 {
		f.sys.Executor().Go(func() { f.run(true) })
		return
	}
	f.run(true)
}

// run begins a round if one is due. A periodic call also repeats a round that found no entity.
func (f *relief) run(periodic bool) {
	enabled := f.settings.PassivateAfter > 0 && f.settings.Store == nil
	if !enabled || !f.counters.recoverable.Load() || f.sweeps.Load() > 0 || !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	crowding := f.account.Heap.Crowding()
	stopped, spared := f.stopped.Load(), f.spared.Load()
	allSpared := stopped == 0 && spared > 0 // a garbage collection would show nothing new
	if crowding.Share > 0 && (f.level == 0 || periodic && f.pending && !allSpared) {
		f.pending = !f.account.Heap.Verify()
		crowding = f.account.Heap.Crowding()
	}
	switch {
	case crowding.Share == 0:
		f.level = 0
	case math.Abs(crowding.Level-f.level) >= reliefChange, periodic && f.foundNone:
		f.pending = f.passivateOldestLocked(crowding.Share)
		f.level, f.foundNone = crowding.Level, !f.pending
	case !periodic || !f.ticked: // the chosen entities may not have had their turns yet
	case stopped == 0: // all chosen entities were spared, or have received messages
		f.pending = f.passivateOldestLocked(f.share)
	case spared > 0:
		f.pending = f.passivateOldestLocked(f.share * float64(spared) / float64(spared+stopped))
	}
	f.ticked = f.ticked || periodic
}

// passivateOldestLocked passivates a fraction of the idle entities that can recover their state, and
// reports whether there were any.
func (f *relief) passivateOldestLocked(share float64) bool {
	streaming, _ := flow.OwnersOf(f.sys) // nil only if the system has stopped
	era := f.counters.era.Add(1)
	ageOf := func(r *record) int32 { return int32(era - r.lastUsed) } // negative if used during this round
	mayStop := func(r *record) bool {
		if !r.recoverable || ageOf(r) <= 0 {
			return false
		}
		waiting, busy, _ := r.pid.Pending()
		return waiting == 0 && !busy && !streaming.Has(r.pid) && !f.visitor.IsWorking(r.pid)
	}
	var sets []guardedSet
	f.eachHosted(func(s *entitySet) { sets = append(sets, f.guarded(s)) })
	var ages []int32
	for i := 0; i < len(sets) && len(ages) < reliefSamples; i++ {
		sets[i].route.scan(sets[i].set, func(_ *entitySet, r *record) {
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
	f.share, f.ticked = share, false
	f.stopped.Store(0)
	f.spared.Store(0)
	f.sweeps.Add(int64(len(sets)))
	for _, set := range sets {
		sweep{
			guardedSet: set, stop: f.passivateIfIdle, ended: func() { f.sweeps.Add(-1) },
			matches: func(_ *entitySet, r *record) bool { return ageOf(r) >= least && mayStop(r) },
		}.run()
	}
	return true
}

// passivateIfIdle passivates an entity unless it has timers or owes an answer, which a recovery
// wouldn't restore. That can only be found out later, on the entity's own turn.
func (f *relief) passivateIfIdle(s *entitySet, r *record) {
	set, pid, lastUsed := f.guarded(s), r.pid, r.lastUsed
	f.visitor.Visit(pid, func(turn lifecycle.Hosted[actor.PID]) {
		isNeeded := turn.Activity().HasTimers || turn.OwesAnswer()
		set.with(func(s *entitySet) {
			switch {
			case !s.mayPassivate(r) || r.pid != pid || r.lastUsed != lastUsed:
				s.acknowledge(r)
			case isNeeded:
				f.spared.Add(1)
				r.lastUsed = f.counters.era.Load() // makes the next round choose other entities
				s.acknowledge(r)
			default:
				f.stopped.Add(1)
				s.stop(r.id)
			}
		})
	})
}
