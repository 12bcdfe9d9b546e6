package workpool

import (
	"time"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

const (
	// outcomesWindow is the number of jobs over which the failure rate is averaged.
	outcomesWindow = 32
	// recoveredAfter is the number of consecutive successes that clears the failure rate.
	recoveredAfter = 16
	// outlierMargin is how many percentage points a pool's failure rate must lie above the lowest
	// rate for the pool to be an outlier. The rates of equally healthy pools differ by chance, with
	// a standard deviation of up to 9 points, so a much lower margin would cap healthy pools.
	outlierMargin = 50
	// maxCappedWait is how long jobs wait while the only free capacity is in outliers, the pools
	// whose share is capped because of their failure rate. After that, jobs are distributed round
	// robin: the other pools may stay busy for a long time, and only new jobs can show that an
	// outlier has recovered.
	maxCappedWait = time.Second
)

// PauseMin is the time without jobs after which the failure rate of a pool is outdated.
const PauseMin = time.Second

// Outcomes tracks the moving average of a pool's job failure rate. The zero value is ready to use.
type Outcomes struct {
	rate float64
	// samples is the number of jobs over which the pool's failure rate is averaged, at most
	// outcomesWindow.
	samples   int
	successes int // consecutive successful jobs, at most recoveredAfter
	starts    int // worker starts and restarts since the last successful job
	outdated  bool
}

// NoteStart counts a start or restart of a worker.
func (o *Outcomes) NoteStart() { o.starts++ }

// BacksOff reports whether the workers of a pool keep restarting.
func (o *Outcomes) BacksOff(workers int) bool { return o.starts >= lifecycle.BacksOffAfter*workers }

// Fail counts a job that has failed.
func (o *Outcomes) Fail() {
	o.add(1)
	o.successes, o.outdated = 0, false
}

// FailLate recounts as failed a job that was counted as a success. That happens if the failure is
// sent after the worker appeared to have finished the job.
func (o *Outcomes) FailLate() {
	o.rate = min(o.rate+1/float64(o.samples), 1)
	o.successes, o.outdated = 0, false
}

// NotePause marks the failure rate as outdated, because the pool has had no job for [PauseMin].
func (o *Outcomes) NotePause() { o.outdated = true }

// IsOutdated reports whether the failure rate may be out of date: the pool has been idle for
// [PauseMin], and no job has failed since.
func (o *Outcomes) IsOutdated() bool { return o.outdated }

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

// share limits the jobs that are sent to a pool whose failure rate is far above that of the best
// pool. Jobs often fail quickly, so without a limit that pool would always have free workers and
// attract most jobs. With n eligible pools, it receives at most one in n of the router's jobs.
type share struct {
	outlier bool
	// nextJob limits the share of jobs for a pool that fails unusually often. The router numbers
	// its jobs, and such a pool may only receive those from nextJob on.
	nextJob uint64
}

func isOutlier(r, best Report) bool {
	return int(r.FailedPercent)-int(best.currentPercent()) >= outlierMargin
}

func (s *share) permits(job uint64) bool { return !s.outlier || job >= s.nextJob }

// take records that the pool receives the job with the given number. pools is the number of
// eligible pools. A pool that is capped for its failure rate may receive at most 1/pools of the
// jobs, and can save up unused allowance for less than one job.
func (s *share) take(job uint64, pools int) {
	if s.outlier {
		s.nextJob = max(s.nextJob+uint64(pools), job+1)
	}
}

// minLead is the result of [burst.lead] at the start of a burst.
const minLead = 4

// burst tracks a series of jobs that the router sends to one pool of workers in quick succession. A
// gap longer than [Query.Horizon] ends the series.
//
// A pool estimates its free capacity from the duration of earlier jobs. If the new jobs are much
// slower, the estimate is too high, and that pool would queue jobs that other pools could start. So
// the router at first lets a pool get only a few jobs ahead of the others, and allows more as the
// pool's load reports catch up, like TCP's slow start. [burst.lead] computes the allowance.
type burst struct {
	// first is the number of jobs that were sent to the pool before the current series of closely
	// spaced jobs began.
	first  uint64
	lastAt time.Time
}

// add records that a job is sent at time now; jobs is the number sent to the pool before it. A gap
// longer than horizon starts a new burst.
func (b *burst) add(now time.Time, jobs uint64, horizon time.Duration) {
	if now.Sub(b.lastAt) > horizon {
		b.first = jobs
	}
	b.lastAt = now
}

// lead returns how far this pool may get ahead of any other pool, counted in jobs that the router has
// sent but that no load report includes yet. confirmed is the number of jobs that this pool's latest
// report includes, also those from before the burst.
//
// The result is minLead plus the number of reported jobs that belong to the burst. For example, if
// the burst began after 100 jobs and the report includes 106, the result is minLead+6.
func (b *burst) lead(confirmed uint64) uint64 { return minLead + confirmed - min(b.first, confirmed) }
