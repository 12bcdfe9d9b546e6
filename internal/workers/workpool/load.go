package workpool

import "time"

// Load is the state of a pool's shared queue.
type Load struct {
	Workers int
	// Idle is the number of workers that would accept a job at once. Free is the number of idle
	// workers that also have no stashed messages and no asynchronous work.
	Idle, Free int
	Waiting    int
	// Service is the average time for which recent jobs have occupied a worker, or 0 if unknown.
	Service time.Duration
	// Started is the total number of jobs that have been given to workers.
	Started uint64
	// FailedPercent is the percentage of recent jobs that have failed.
	FailedPercent uint8
	// BacksOff reports whether the pool's workers keep restarting.
	BacksOff bool
	// Outdated reports that FailedPercent may be out of date: the pool has been idle for
	// [PauseMin], and no job has failed since.
	Outdated bool
}

// maxAdvance limits how many jobs a pool requests in advance, beyond those for its idle workers.
const maxAdvance = 10_000

// Report returns the reply to q for a pool with health f and load l. l is nil for a pool without a
// shared queue.
func (q Query) Report(f Fitness, l *Load) Report {
	r := Report{Cursor: q.Cursor, Fitness: f}
	if l == nil {
		return r
	}
	var advance int64
	if l.Service > 0 && q.Horizon > 0 {
		advance = int64(min(float64(l.Workers)*float64(q.Horizon)/float64(l.Service), maxAdvance))
	}
	r.Counted, r.Free, r.Capacity = true, int64(l.Free-l.Waiting), int64(l.Idle-l.Waiting)+advance
	r.FailedPercent, r.Outdated = l.FailedPercent, l.Outdated
	r.BacksOff = l.BacksOff
	return r
}

// currentPercent returns this pool's failure rate, for judging whether another pool fails unusually
// often. It returns 0 if the rate is outdated. Otherwise a high rate from a past outage could make
// a pool that is failing now look normal by comparison.
func (r Report) currentPercent() uint8 {
	if r.Outdated {
		return 0
	}
	return r.FailedPercent
}

// Grade indicates how soon a pool would start another job. Lower is better.
type Grade uint8

// The values of [Grade]: a job would start at once, within [Query.Horizon], or later.
const (
	HasFreeWorker Grade = iota
	HasCapacity
	Full
)

// Grade returns how soon the pool would start another job. further is the number of jobs that were
// sent to the pool but aren't included in r.
func (r Report) Grade(further uint64) Grade {
	switch {
	case !r.Counted || r.Free > int64(further):
		return HasFreeWorker
	case r.Capacity > int64(further):
		return HasCapacity
	}
	return Full
}
