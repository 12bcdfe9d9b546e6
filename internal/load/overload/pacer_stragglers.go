package overload

import (
	"slices"
	"time"
)

const (
	// stragglerFactor defines a straggler: a unit that has run at least this many times as long as
	// the median of the step's finished units.
	stragglerFactor = 8
	// minDrain separates stragglers from queued units. If the remaining units would all finish
	// within minDrain at the current rate, they may be queueing for a shared resource, and starting
	// more units would overload it.
	minDrain = 8 * time.Second
)

// stepProgress describes the progress of a step: a batch of asynchronous work units that the pacer
// has started, and is still waiting for.
type stepProgress struct {
	waited time.Duration
	// done holds, in ascending order, the times at which the work units of the current batch
	// finished, measured from the start of the batch.
	done    []time.Duration
	pending int // number of unfinished work units in the current batch
	// earlier is the number of slow units from earlier steps that are still running. late is the
	// number of such units that finished during this step.
	earlier, late int
}

// hasOnlyStragglers reports whether it is pointless to keep waiting for the current batch of work
// units: some finished promptly, and hardly any of the rest are finishing.
func (b stepProgress) hasOnlyStragglers() bool {
	if len(b.done) == 0 || b.waited < stragglerFactor*b.median() {
		return false
	}
	half := b.waited / 2
	return !drains(b.pending, b.doneAfter(half), half) && !drains(b.earlier+b.pending, b.late, b.waited)
}

// hadQueue reports whether more than an eighth of the finished units were far slower than the
// median, which suggests that they had to queue.
func (b stepProgress) hadQueue() bool {
	return b.doneAfter(max(longStep/2, stragglerFactor*b.median())) > len(b.done)/8
}

func (b stepProgress) median() time.Duration { return b.done[(len(b.done)-1)/2] }

func (b stepProgress) doneAfter(d time.Duration) int {
	before, _ := slices.BinarySearch(b.done, d)
	return len(b.done) - before
}

// drains reports whether the given number of work units would finish within minDrain. The parameter
// ended is the number of units that finish in each interval.
func drains(units, ended int, interval time.Duration) bool {
	return time.Duration(units)*interval < time.Duration(ended)*minDrain
}
