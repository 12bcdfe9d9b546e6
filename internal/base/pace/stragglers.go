package pace

import (
	"slices"
	"time"
)

const (
	// A straggler takes at least stragglerFactor times as long as the median of the units that have ended.
	stragglerFactor = 8
	// minDrain is how long stragglers would need to end at their present rate. Units that end sooner may queue for a
	// shared resource, which further units would flood.
	minDrain = 8 * time.Second
)

// backlog describes a step that hasn't got its acknowledgements.
type backlog struct {
	waited  time.Duration
	done    []time.Duration // the ascending times of its acknowledgements
	pending int             // its units that haven't ended
	// earlier counts the stragglers of earlier steps that haven't ended, and late those that have ended during this step.
	earlier, late int
}

// hasOnlyStragglers reports whether some units have ended promptly, and the others hardly end at all.
func (b backlog) hasOnlyStragglers() bool {
	if len(b.done) == 0 || b.waited < stragglerFactor*b.median() {
		return false
	}
	half := b.waited / 2
	return !drains(b.pending, b.doneAfter(half), half) && !drains(b.earlier+b.pending, b.late, b.waited)
}

// hadQueue reports whether many of the units that have ended were far slower than the median.
func (b backlog) hadQueue() bool {
	return b.doneAfter(max(longStep/2, stragglerFactor*b.median())) > len(b.done)/8
}

func (b backlog) median() time.Duration { return b.done[(len(b.done)-1)/2] }

func (b backlog) doneAfter(d time.Duration) int {
	before, _ := slices.BinarySearch(b.done, d)
	return len(b.done) - before
}

// drains reports whether units end within minDrain, if so many have ended in an interval.
func drains(units, ended int, interval time.Duration) bool {
	return time.Duration(units)*interval < time.Duration(ended)*minDrain
}
