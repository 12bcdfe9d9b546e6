package pace

import "time"

const (
	// A step has between stepMin and stepMax units, unless the work ends.
	stepMin, stepMax = 32, 4096
	// stepTime is the duration up to which a step never counts as slow.
	stepTime = 10 * time.Millisecond
	// A pause lasts between pauseMin and pauseMax.
	pauseMin, pauseMax = time.Millisecond, 100 * time.Millisecond
	// patience is how long a step waits for its acknowledgements.
	patience = 5 * time.Second
)

// sizer chooses the sizes of steps and pauses from the durations of earlier steps. The zero value has seen no step.
type sizer struct {
	size     int           // of the latest step
	behind   bool          // the due time has required a larger step than the latest
	cycle    time.Duration // of the latest step with its pause
	limit    int           // for the next step with acknowledgements
	baseline time.Duration // of the latest step of stepMin acknowledged units
}

// next returns the size of the next step, given the units that remain and the time that is left for them.
func (s *sizer) next(units int, left time.Duration, acknowledged bool) int {
	steps := max(1, int64(left/max(s.cycle, pauseMin)))
	needed := int((int64(units) + steps - 1) / steps)
	limit := stepMax
	if acknowledged {
		limit = max(stepMin, s.limit)
	}
	s.size, s.behind = min(max(stepMin, needed), limit), needed > limit
	return s.size
}

// ended takes the duration of the latest step, and returns the pause that follows. awaited says that the step has waited for
// acknowledgements. The pause is as long as the step, or a quarter of that while the work is behind.
func (s *sizer) ended(took time.Duration, awaited bool) (pause time.Duration) {
	if awaited {
		s.adapt(took)
	}
	pause = took
	if s.behind {
		pause = took / 4
	}
	pause = min(max(pauseMin, pause), pauseMax)
	s.cycle = took + pause
	return pause
}

// adapt sets the limit. Units that wait side by side take about as long in a large step as in a small step. Units that queue
// for a shared resource don't.
func (s *sizer) adapt(took time.Duration) {
	if s.size == stepMin {
		s.baseline = took
	}
	switch {
	case took >= patience:
		s.limit = stepMin
	case took <= max(stepTime, s.baseline*3/2):
		s.limit = min(2*s.size, stepMax)
	default:
		s.limit = s.size / 2
	}
}
