package pace

import "time"

const (
	// A step has between minStep and maxStep units, unless the work ends. Only units that wait for long allow a larger
	// step, which starts maxStep units after each batchPause.
	minStep, maxStep = 32, 4096
	batchPause       = 40 * time.Millisecond
	// stepTime is the duration up to which a step never counts as slow.
	stepTime = 10 * time.Millisecond
	// A pause lasts between pauseMin and pauseMax.
	pauseMin, pauseMax = time.Millisecond, 100 * time.Millisecond
	// A step waits for its acknowledgements between minPatience and maxPatience before the next step begins.
	minPatience, maxPatience = 5 * time.Second, 20 * time.Second
	// From a duration of longStep, too few steps fit before a due time for doubling. Such steps grow by up to maxGrowth.
	longStep  = time.Second
	maxGrowth = 16
	// stragglerGrowth is the growth of steps that leave stragglers behind.
	stragglerGrowth = 3
)

// sample describes a step whose acknowledgements have come.
type sample struct {
	size    int
	took    time.Duration
	silence time.Duration // the longest time without an acknowledgement
}

// isSimultaneous reports whether the units have waited side by side. Units that queue for a shared resource end one after
// another, so their silence is at most half of the step.
func (m sample) isSimultaneous() bool { return m.silence >= m.took*3/4 }

// sizer chooses the sizes of steps and pauses from the durations of earlier steps. The zero value has seen no step.
type sizer struct {
	behind    bool          // the due time has required a larger step than the latest
	cycle     time.Duration // of the latest step with its pause
	limit     int           // for the next step with acknowledgements
	baseline  sample        // tells how long units take without a queue
	queued    bool          // the units of some step have queued
	straggles bool          // a step has left stragglers behind since the last stall
}

// next returns the size of the next step, given the units that remain and the time that is left for them.
func (s *sizer) next(units int, left time.Duration, acknowledged bool) int {
	limit, cycle := maxStep, max(s.cycle, pauseMin)
	if acknowledged {
		limit, cycle = max(minStep, s.limit), max(cycle, s.baseline.took)
	}
	steps := max(1, int64(left/cycle))
	needed := int((int64(units) + steps - 1) / steps)
	if s.straggles && acknowledged { // each step waits for stragglers in vain, which only large steps make up for
		needed = units
	}
	s.behind = needed > limit
	return min(max(minStep, needed), limit)
}

// ended takes the duration of the latest step, and returns the pause that follows. The pause is as long as the step, or a
// quarter of that while the work is behind.
func (s *sizer) ended(took time.Duration) (pause time.Duration) {
	pause = took
	if s.behind {
		pause = took / 4
	}
	pause = min(max(pauseMin, pause), pauseMax)
	s.cycle = took + pause
	return pause
}

// patience returns how long to wait for the latest of the open steps. The wait allows for the largest growth, because a step
// that begins behind a queue would inflate the baseline.
func (s *sizer) patience(open int) time.Duration {
	return min(time.Duration(open)*max(minPatience, maxGrowth*s.baseline.took), maxPatience)
}

// straggled sizes the step after a step that has left stragglers behind. queued says that its other units have queued.
func (s *sizer) straggled(size int, queued bool) {
	switch {
	case !s.straggles: // a shared resource may have stalled in the middle of a large step
		s.limit = 2 * minStep
	case queued:
		s.limit = size / 2
	default:
		s.limit = min(stragglerGrowth*size, maxStep)
	}
	s.straggles = true
}

// stalled records that a step gets no acknowledgements in time.
func (s *sizer) stalled() { s.straggles, s.limit = false, minStep }

// adapt sets the limit. Units that wait side by side take about as long in a large step as in a small step. Units that queue
// for a shared resource don't.
func (s *sizer) adapt(m sample) {
	usual := max(stepTime, s.baseline.took*3/2)
	switch {
	case m.size == minStep:
		s.baseline = m
		s.limit = s.grown(m)
	case s.baseline.took > stepTime && s.baseline.isSimultaneous() && m.silence < s.baseline.silence/4:
		s.limit = minStep // the baseline has measured a stall, which is over
	case m.took <= usual:
		s.limit = s.grown(m)
	case m.took >= longStep && m.isSimultaneous(): // slower units have come, or a stall
		m.size = minStep
		s.baseline, s.queued = m, false
		s.limit = s.grown(m)
	default:
		s.queued = true
		s.limit = min(m.size/2, int(float64(m.size)*float64(usual)/float64(m.took)))
	}
}

// grown returns the limit after a step that wasn't slow. The time in which its acknowledgements came may be a queue, which
// the growth must not make longer than the step was.
func (s *sizer) grown(m sample) int {
	factor := 2
	if m.took >= longStep && !s.queued {
		factor = int(min(max(2, m.took/max(m.took-m.silence, 1)), maxGrowth))
	}
	batches := max(1, int(s.baseline.took/2/batchPause))
	return min(factor*m.size, batches*maxStep)
}
