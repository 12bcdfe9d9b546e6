package budget

import (
	"slices"
	"sync"
	"time"
)

// The reserves of all stages together get at most this fraction of the total.
const reservedFraction = 0.5

// Stage is a step of a shutdown.
type Stage struct {
	Name    string
	Timeout time.Duration // applies unless the budget is shorter
	Reserve time.Duration // what earlier stages leave for this stage
	Later   time.Duration // the sum of the reserves of all later stages
}

// Task identifies a task of a stage.
type Task struct{ Stage, Name string }

// Budget knows how much time the stop of a system has left. The zero value belongs to a system
// that runs. A Budget is safe for concurrent use.
type Budget struct {
	mu          sync.Mutex
	silence     time.Duration
	selfLimited map[Task]bool

	begun     bool
	began     time.Time
	total     time.Duration // 0: not stated
	end       time.Time     // of total
	reserves  time.Duration // of all stages
	deadlines []*time.Time  // of the callers that wait for the stop
	stage     Stage
	waits     int // see BeginWait
	cutOff    []string
}

// SetSilence records how long the failure detector lets a node be silent.
func (b *Budget) SetSilence(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silence = d
}

// Silence returns the value of [Budget.SetSilence], or 0 for a system without a failure detector.
func (b *Budget) Silence() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.silence
}

// MarkSelfLimited records that a task limits its own duration by the budget. Its stage waits for such a task beyond the
// timeout.
func (b *Budget) MarkSelfLimited(t Task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.selfLimited == nil {
		b.selfLimited = map[Task]bool{}
	}
	b.selfLimited[t] = true
}

// IsSelfLimited reports whether [Budget.MarkSelfLimited] was called for a task.
func (b *Budget) IsSelfLimited(t Task) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.selfLimited[t]
}

// Begin starts the stop. total is the time that the process has, or 0 if none is stated. reserves is the sum of the
// reserves of all stages.
func (b *Budget) Begin(now time.Time, total, reserves time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begun, b.began, b.reserves = true, now, reserves
	b.total, b.end = total, now.Add(total)
}

// AddDeadline adds the deadline of a caller that waits for the stop, until the caller withdraws the deadline. A deadline
// shortens no timeout: it bounds a call, and the process may go on running afterwards.
func (b *Budget) AddDeadline(deadline time.Time) (withdraw func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.deadlines = append(b.deadlines, &deadline)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.deadlines = slices.DeleteFunc(b.deadlines, func(d *time.Time) bool { return d == &deadline })
	}
}

// Enter begins a stage.
func (b *Budget) Enter(s Stage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stage = s
}

// Stage returns the current stage, which is zero before the first stage.
func (b *Budget) Stage() Stage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stage
}

// Allow returns how much of a timeout that begins now fits into the current stage. Even an exhausted budget allows a
// part of the stage's reserve.
func (b *Budget) Allow(now time.Time, timeout time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total == 0 {
		return timeout
	}
	left := b.end.Sub(now) - b.scaled(b.stage.Later)
	return min(timeout, max(left, b.minimum()))
}

// IsExhausted reports whether a wait that began at since has to end. Half of the stage's reserve then remains for the
// work that follows the wait. Without a total, the wait lasts for unstated or until the latest deadline, whichever is
// longer; 0 means no limit.
func (b *Budget) IsExhausted(now, since time.Time, unstated time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	waited := now.Sub(since)
	if b.total == 0 {
		return b.begun && unstated > 0 && waited >= unstated && b.untilDeadline(now) == 0
	}
	onlyReserveLeft := b.end.Sub(now) <= b.scaled(b.stage.Later+b.stage.Reserve/2)
	return onlyReserveLeft && waited >= b.minimum()
}

// UntilDeadline returns the time until the latest deadline, or 0 if no deadline lies ahead.
func (b *Budget) UntilDeadline(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.untilDeadline(now)
}

func (b *Budget) untilDeadline(now time.Time) (longest time.Duration) {
	for _, d := range b.deadlines {
		longest = max(longest, d.Sub(now))
	}
	return longest
}

// Span returns when the stop began, and how long it may take from then: the total or the time until
// the latest deadline, whichever is shorter. limit is 0 if neither is stated. Tasks use it to decide
// how much optional work they do.
func (b *Budget) Span(now time.Time) (began time.Time, limit time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	left := b.untilDeadline(now)
	if left == 0 || b.total > 0 && b.end.Sub(now) < left {
		return b.began, b.total
	}
	return b.began, now.Sub(b.began) + left
}

// End returns when only a reserve remains of the total that was given to [Budget.Begin]. stated is false without a total.
func (b *Budget) End(reserve time.Duration) (end time.Time, stated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total == 0 {
		return time.Time{}, false
	}
	return b.end.Add(-b.scaled(reserve)), true
}

// BeginWait records a wait that the budget limits, until end is called.
func (b *Budget) BeginWait() (end func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waits++
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.waits--
	}
}

// IsWaiting reports whether a wait of [Budget.BeginWait] hasn't ended.
func (b *Budget) IsWaiting() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waits > 0
}

// NoteCutOff records work that had to end because the budget was exhausted.
func (b *Budget) NoteCutOff(work string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.cutOff, work) {
		b.cutOff = append(b.cutOff, work)
	}
}

// CutOff returns the work of [Budget.NoteCutOff], sorted.
func (b *Budget) CutOff() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(slices.Values(b.cutOff))
}

// minimum returns the time that each step of the current stage gets, however late the step begins.
func (b *Budget) minimum() time.Duration { return b.scaled(b.stage.Reserve / 4) }

// scaled shrinks a reserve in proportion if the reserves of all stages would take too much of the total.
func (b *Budget) scaled(reserve time.Duration) time.Duration {
	available := reservedFraction * float64(b.total)
	if available >= float64(b.reserves) {
		return reserve
	}
	return time.Duration(float64(reserve) * (available / float64(b.reserves)))
}
