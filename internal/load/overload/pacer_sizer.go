package overload

import "time"

const (
	// A step normally starts between minStep and maxStep units, or fewer if no more are left. It
	// may be larger if its units spend a long time waiting. It then starts them in batches of
	// maxStep, one per batchPause.
	minStep, maxStep = 32, 4096
	batchPause       = 40 * time.Millisecond
	// stepTime is the duration up to which a step never counts as slow.
	stepTime = 10 * time.Millisecond
	// pauseMin and pauseMax bound the pause between two steps.
	pauseMin, pauseMax = time.Millisecond, 100 * time.Millisecond
	// minTimeout and maxTimeout bound the timeout after which the pacer starts the next step
	// although the units of the current step haven't finished.
	minTimeout, maxTimeout = 5 * time.Second, 20 * time.Second
	// longStep is the step duration from which merely doubling the step size would be too slow to
	// meet a due time. Such steps may grow by a factor of up to maxGrowth.
	longStep  = time.Second
	maxGrowth = 16
	// stragglerGrowth is the factor by which the step size grows after a step in which only
	// stragglers (exceptionally slow units) remained unfinished.
	stragglerGrowth = 3
)

// sample holds the size and the timing of a completed step.
type sample struct {
	size int
	took time.Duration
	// silence is the longest interval during the measured batch of work in which no work unit
	// finished.
	silence time.Duration
}

// isSimultaneous reports whether the work units of the measured batch appear to have run
// concurrently. Concurrent units all finish at about the same time, so it checks for an interval of
// at least three quarters of the batch's duration in which none finished. If units queue for a
// shared resource, they finish one after another, and the longest such interval is at most half of
// the duration.
func (m sample) isSimultaneous() bool { return m.silence >= m.took*3/4 }

// stepSizer chooses the sizes of steps and pauses from the durations of earlier steps. The zero
// value has seen no step.
type stepSizer struct {
	// behind is set if the size limit kept the latest step (batch of work) smaller than the job
	// needs in order to finish on time.
	behind bool
	cycle  time.Duration // duration of the latest step plus the pause after it
	// limit is the maximum number of work units to start in the next step, for a job whose units
	// finish asynchronously (Job.Acknowledged).
	limit int
	// baseline is the measurement of an earlier step (batch of work) with which later steps are
	// compared. It shows how long the work takes without queueing for a shared resource.
	baseline sample
	// queued is set if a step (batch of work) was slow because its work units had to queue for a
	// shared resource.
	queued bool
	// straggles is set if the pacer has moved on from a step because only exceptionally slow units
	// remained. It is cleared when a step times out.
	straggles bool
}

// next returns how many work units to start in the next batch. units is the number still to be
// started, and left is the time until they are due. acknowledged is true if the units finish
// asynchronously, in which case the durations of earlier batches limit the size.
func (s *stepSizer) next(units int, left time.Duration, acknowledged bool) int {
	limit, cycle := maxStep, max(s.cycle, pauseMin)
	if acknowledged {
		limit, cycle = max(minStep, s.limit), max(cycle, s.baseline.took)
	}
	steps := max(1, int64(left/cycle))
	needed := int((int64(units) + steps - 1) / steps)
	// Every step loses time waiting for stragglers, so use as few steps as possible.
	if s.straggles && acknowledged {
		needed = units
	}
	s.behind = needed > limit
	return min(max(minStep, needed), limit)
}

// ended records that the latest step lasted for took, and returns the pause before the next step.
// Within pauseMin and pauseMax, the pause is as long as the step, or a quarter of that if the job
// is behind schedule.
func (s *stepSizer) ended(took time.Duration) (pause time.Duration) {
	pause = took
	if s.behind {
		pause = took / 4
	}
	pause = min(max(pauseMin, pause), pauseMax)
	s.cycle = took + pause
	return pause
}

// timeout returns how long to wait for the latest step (batch of work) before starting another.
// open is the number of unfinished steps. The timeout allows for a step that is maxGrowth times as
// large as before. With a shorter one, the next step would queue behind the unfinished step, and
// distort the measurement of how long a step normally takes.
func (s *stepSizer) timeout(open int) time.Duration {
	return min(time.Duration(open)*max(minTimeout, maxGrowth*s.baseline.took), maxTimeout)
}

// straggled sets the size limit for the next step, after a step of the given size in which only
// stragglers (exceptionally slow units) remained. queued indicates that the finished units showed
// signs of queueing.
func (s *stepSizer) straggled(size int, queued bool) {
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

// stalled resets the step size to the minimum, after a step has timed out.
func (s *stepSizer) stalled() { s.straggles, s.limit = false, minStep }

// adapt sets the size limit for the next step from the completed step m. If m took about as long as
// a minimal step, its units don't delay each other, and the limit grows. If it took much longer
// because they queue for a shared resource, the limit shrinks.
func (s *stepSizer) adapt(m sample) {
	usual := max(stepTime, s.baseline.took*3/2)
	switch {
	case m.size == minStep:
		s.baseline = m
		s.limit = s.grown(m)
	case s.baseline.took > stepTime && s.baseline.isSimultaneous() && m.silence < s.baseline.silence/4:
		s.limit = minStep // the baseline has measured a stall, which is over
	case m.took <= usual:
		s.limit = s.grown(m)
	// The units have become slower, or have stalled; take a new baseline.
	case m.took >= longStep && m.isSimultaneous():
		m.size = minStep
		s.baseline, s.queued = m, false
		s.limit = s.grown(m)
	default:
		s.queued = true
		s.limit = min(m.size/2, int(float64(m.size)*float64(usual)/float64(m.took)))
	}
}

// grown returns a larger limit for the number of work units in the next step, after step m has
// completed without being slow. The size normally doubles. After a long step it may grow by a
// larger factor: m's duration divided by the part of it in which units were finishing. That part
// may be queueing time, which grows with the size, and this factor keeps it within m's duration.
func (s *stepSizer) grown(m sample) int {
	factor := 2
	if m.took >= longStep && !s.queued {
		factor = int(min(max(2, m.took/max(m.took-m.silence, 1)), maxGrowth))
	}
	batches := max(1, int(s.baseline.took/2/batchPause))
	return min(factor*m.size, batches*maxStep)
}
