package workpool

import "time"

const (
	// outcomesWindow is the number of jobs over which the failure rate is averaged.
	outcomesWindow = 32
	// recoveredAfter is the number of consecutive successes that clears the failure rate.
	recoveredAfter = 16
	// backsOffAfter is the number of starts of each worker, without a success, from which a pool counts as backing off.
	backsOffAfter = 3
	// outlierMargin is the distance from the lowest failure rate at which a pool is an outlier, in percentage points.
	outlierMargin = 20
	// cappedWaitMax is how long jobs wait beside the free workers of outliers while no other pool has room. Then the pools get
	// jobs in turn: the other pools may stay busy for long, and only jobs can show that an outlier has recovered.
	cappedWaitMax = time.Second
)

// Outcomes is the moving average of a pool's failures. The zero value has no outcomes.
type Outcomes struct {
	rate      float64
	samples   int // at most outcomesWindow
	successes int // consecutive, at most recoveredAfter
	starts    int // of workers, since the latest success
}

// NoteStart counts a start or restart of a worker.
func (o *Outcomes) NoteStart() { o.starts++ }

// BacksOff reports whether the workers of a pool keep restarting.
func (o *Outcomes) BacksOff(workers int) bool { return o.starts >= backsOffAfter*workers }

// Fail counts a job that has failed.
func (o *Outcomes) Fail() {
	o.add(1)
	o.successes = 0
}

// Succeed counts a job that has ended without a failure.
func (o *Outcomes) Succeed() {
	o.add(0)
	o.starts = 0
	o.successes = min(o.successes+1, recoveredAfter)
	if o.successes == recoveredAfter {
		o.rate = 0
	}
}

func (o *Outcomes) add(sample float64) {
	o.samples = min(o.samples+1, outcomesWindow)
	o.rate += (sample - o.rate) / float64(o.samples)
}

// FailedPercent returns the percentage of recent jobs that have failed.
func (o *Outcomes) FailedPercent() uint8 { return uint8(100 * o.rate) }

// share caps the jobs of an outlier: a pool that fails clearly more often than the best pool. Failures are often quick, so an
// outlier would otherwise always have the free workers. A router numbers its jobs, and the share is a rate limit on that scale.
type share struct {
	outlier bool
	nextJob uint64 // the first job that an outlier may get
}

// judge compares the pool's percentage of failures with the lowest percentage. So the best pool is never an outlier.
func (s *share) judge(failed, lowest uint8) { s.outlier = int(failed)-int(lowest) >= outlierMargin }

func (s *share) permits(job uint64) bool { return !s.outlier || job >= s.nextJob }

// take counts a job that the pool gets as one of so many pools. The pool may make up for less than one round.
func (s *share) take(job uint64, pools int) {
	if s.outlier {
		s.nextJob = max(s.nextJob+uint64(pools), job+1)
	}
}
