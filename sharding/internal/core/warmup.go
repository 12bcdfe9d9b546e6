package core

import (
	"slices"
	"time"
)

// Starts holds statistics about the entity starts on a node since the previous observation. A start
// includes the entity's recovery.
type Starts struct {
	// Pending is the number of entity starts that are still in progress.
	Pending int
	// Ended is the number of entity starts that have finished. Quickest is the shortest of their
	// durations, and Total is the sum.
	Ended           int
	Quickest, Total time.Duration
	// Running is the number of running entities.
	Running int
}

const (
	// After it receives a shard, a region reports that it is warming up, which delays further
	// rebalancing. The warm-up lasts at least minWarmUp, or warmUpCostly if entities are slow to
	// start, and at most maxWarmUp.
	minWarmUp    = 200 * time.Millisecond
	warmUpCostly = time.Second
	maxWarmUp    = 30 * time.Second
	// minQueue is the margin by which an entity start must exceed twice the fastest start ever seen
	// before recoveries are considered to be queueing.
	minQueue = 100 * time.Millisecond
	// manyEntities is the number of running entities from which a region's shards take so long to
	// stop that only a few should move at a time.
	manyEntities = 100_000
)

// warmUp decides whether a region is still busy starting the entities of its new shards. The
// warm-up continues while recoveries are queueing. Queueing is assumed if even the fastest recent
// start took much longer than the fastest start ever, which distinguishes a queue from starts that
// are always slow.
type warmUp struct {
	warming bool
	// costly is set if entity starts queued up, or took significant time, after the region last
	// received new shards.
	costly bool
	since  time.Time
	// busy is the total duration of the entity starts that have finished during the warm-up, the
	// period after the region has received new shards.
	busy time.Duration

	measured bool
	quickest time.Duration
	movedAt  time.Time // last time that an entity start finished, or none was pending
}

func (w *warmUp) begin(now time.Time) { w.warming, w.since, w.busy = true, now, 0 }

// step uses s, the latest statistics of entity starts, to decide whether the region is still
// warming up, that is, busy starting the entities of newly received shards. It reports whether the
// warm-up has just ended.
func (w *warmUp) step(now time.Time, s Starts) (ended bool) {
	queued := w.isQueued(now, s)
	if !w.warming {
		return false
	}
	w.busy += s.Total
	age := now.Sub(w.since)
	w.costly = queued || w.busy > age/20
	w.warming = age < minWarmUp || w.costly && age < warmUpCostly || queued && age < maxWarmUp
	return !w.warming
}

func (w *warmUp) isQueued(now time.Time, s Starts) bool {
	if s.Ended > 0 && (!w.measured || s.Quickest < w.quickest) {
		w.measured, w.quickest = true, s.Quickest
	}
	if s.Ended > 0 || s.Pending == 0 {
		w.movedAt = now
	}
	wait := max(s.Quickest, now.Sub(w.movedAt))
	return s.Pending > 0 && wait > 2*w.quickest+minQueue
}

// Observe updates the region with the statistics of this node's entity starts. It must be called at
// each tick.
func (r *Region) Observe(now time.Time, s Starts) {
	hasMany, hadMany := s.Running >= manyEntities, r.entities > 0
	r.entities = 0
	if hasMany {
		r.entities = uint32(s.Running)
	}
	warmedUp := r.warmUp.step(now, s)
	if (warmedUp || hasMany != hadMany) && r.registered {
		r.registerAt = now
	}
}

// SetBusy records the shards whose entities have long-running work. shards must be in ascending
// order. A rebalance moves those shards last.
func (r *Region) SetBusy(now time.Time, shards []uint32) {
	if r.registered && !slices.Equal(shards, r.busy) {
		r.registerAt = now
	}
	r.busy = shards
}

// LimitLeave sets the time, spare, that the leaving region can spend on handing off its shards in
// small batches. If that isn't enough, the region lets the coordinator use the normal batch size.
func (r *Region) LimitLeave(spare time.Duration) {
	r.leavesAtFullSpeed = time.Duration(r.entities)*timePerEntity+scheduleSlack > spare
}

// entitiesToPace returns the number of entities to report to the coordinator, which uses it to hand
// off this region's shards in small batches. It returns 0, which requests batches of the normal
// size, if the region must leave too quickly for small ones.
func (r *Region) entitiesToPace() uint32 {
	if r.leavesAtFullSpeed {
		return 0
	}
	return r.entities
}

// MarkReady records that this node has been ready, and schedules a registration to inform the
// coordinator.
func (r *Region) MarkReady(now time.Time) {
	if r.NeverReady {
		r.NeverReady, r.registerAt = false, now
	}
}
