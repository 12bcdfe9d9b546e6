package core

import (
	"slices"
	"time"
)

// Starts is what a node has observed of its entities' starts since the last observation. A start includes the
// entity's recovery.
type Starts struct {
	// Pending is the number of starts that haven't ended.
	Pending int
	// Ended is the number of starts that have ended. Quickest and Total are about their durations.
	Ended           int
	Quickest, Total time.Duration
	// Running is the number of entities that run.
	Running int
}

const (
	// A region watches the starts for at least minWarmUp after it has got a shard, or for warmUpCostly if the starts
	// take time. After maxWarmUp it no longer holds up other moves.
	minWarmUp    = 200 * time.Millisecond
	warmUpCostly = time.Second
	maxWarmUp    = 30 * time.Second
	// minQueue is how long starts have to wait in a queue before the queue counts.
	minQueue = 100 * time.Millisecond
	// minPopulous is the number of entities from which a region's shards take so long to stop that few should move at a time.
	minPopulous = 100_000
)

// warmUp decides whether a region has absorbed the shards that it has got lately. It has not while recoveries
// queue up. That is so if even the quickest recent start has taken much longer than the quickest start ever, which
// tells a queue from starts that are merely slow.
type warmUp struct {
	warming bool
	costly  bool // the starts of the latest warm-up have taken time
	since   time.Time
	busy    time.Duration // of the starts that have ended since then

	measured bool
	quickest time.Duration
	movedAt  time.Time // when a start has last ended, or none was pending
}

func (w *warmUp) begin(now time.Time) { w.warming, w.since, w.busy = true, now, 0 }

// step takes an observation, and reports whether the warm-up has just ended.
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

// Observe takes the starts of this node's entities. The actor calls it at each tick.
func (r *Region) Observe(now time.Time, s Starts) {
	populous, wasPopulous := s.Running >= minPopulous, r.entities > 0
	r.entities = 0
	if populous {
		r.entities = uint32(s.Running)
	}
	warmedUp := r.warmUp.step(now, s)
	if (warmedUp || populous != wasPopulous) && r.registered && r.byEntity {
		r.registerAt = now
	}
}

// SetBusy names the shards whose entities have long work, in ascending order. A rebalance moves those shards last.
func (r *Region) SetBusy(now time.Time, shards []uint32) {
	if r.registered && !slices.Equal(shards, r.busy) {
		r.registerAt = now
	}
	r.busy = shards
}

// LimitLeave says how much time a leave can spend on small batches. If their schedule doesn't fit, the region doesn't ask for them.
func (r *Region) LimitLeave(spare time.Duration) {
	r.leavesAtFullSpeed = time.Duration(r.entities)*timePerEntity+scheduleSlack > spare
}

// entitiesToPace returns Register.Entities.
func (r *Region) entitiesToPace() uint32 {
	if r.leavesAtFullSpeed {
		return 0
	}
	return r.entities
}

// MarkReady says that this node has been ready.
func (r *Region) MarkReady(now time.Time) {
	if r.NeverReady {
		r.NeverReady, r.registerAt = false, now
	}
}
