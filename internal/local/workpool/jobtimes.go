package workpool

import "time"

// longestWindow is the least time for which a pool remembers its longest job.
const longestWindow = 5 * time.Minute

// JobTimes has the durations of a pool's recent jobs, including their asynchronous calls.
type JobTimes struct {
	mean     time.Duration    // a moving average; 0: unknown
	longest  [2]time.Duration // in the current window, and in the previous window
	windowAt time.Time
}

// Add records a job that has ended now.
func (t *JobTimes) Add(now time.Time, took time.Duration) {
	if now.Sub(t.windowAt) >= longestWindow {
		t.longest, t.windowAt = [2]time.Duration{0, t.longest[0]}, now
	}
	t.longest[0] = max(t.longest[0], took)
	if t.mean == 0 {
		t.mean = took
	}
	t.mean += (took - t.mean) / 8
}

// Mean returns the moving average, or 0 if no job has ended.
func (t *JobTimes) Mean() time.Duration { return t.mean }

// Capacity returns how many further jobs the workers can finish within limit. oldest is the age of the oldest running job.
// Any job may be of the longest kind, so the result is 0 unless such a job fits twice.
func (t *JobTimes) Capacity(workers int, oldest, limit time.Duration) int64 {
	longest := max(t.longest[0], t.longest[1], oldest)
	if longest > limit/2 {
		return 0
	}
	mean := t.mean
	if mean == 0 {
		mean = oldest
	}
	return int64(workers) * int64((limit-longest)/max(mean, time.Microsecond))
}
