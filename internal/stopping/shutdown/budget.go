package shutdown

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// reservedFraction is the largest fraction of the stop budget that may be reserved for individual
// stages. Larger reserves are scaled down to fit.
const reservedFraction = 0.5

// Stage is a step of a shutdown.
type Stage struct {
	Name    string
	Timeout time.Duration // time limit of the stage; a tight budget shortens it
	Reserve time.Duration // time that earlier stages must leave for this stage
	Later   time.Duration // total time reserved for all later stages
}

// Task identifies a shutdown task by the name of its stage and its own name.
type Task struct{ Stage, Name string }

// Budget tracks how much time remains for the shutdown of an actor system. The zero value describes
// a system whose shutdown hasn't begun. A Budget is safe for concurrent use.
type Budget struct {
	mu          sync.Mutex
	silence     time.Duration
	selfLimited map[Task]bool

	begun     bool
	began     time.Time
	total     time.Duration // time allowed for the whole shutdown; 0 if not configured
	end       time.Time     // when the time allowed for the shutdown runs out
	reserves  time.Duration // sum of the times reserved for the individual stages
	deadlines []*time.Time  // deadlines of the callers that wait for the shutdown
	stage     Stage
	waits     int               // number of unfinished waits registered with BeginWait
	cutOff    map[string]string // descriptions of the work that was aborted, by key
}

// SetSilence records d as the time for which the failure detector tolerates missing heartbeats.
func (b *Budget) SetSilence(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silence = d
}

// Silence returns how long the failure detector tolerates missing heartbeats, as recorded by
// [Budget.SetSilence]. It returns 0 for a system without a failure detector.
func (b *Budget) Silence() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.silence
}

// MarkSelfLimited records that task t consults the budget to limit its own duration. The shutdown
// therefore keeps waiting for t even after the timeout of t's stage.
func (b *Budget) MarkSelfLimited(t Task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.selfLimited == nil {
		b.selfLimited = map[Task]bool{}
	}
	b.selfLimited[t] = true
}

// IsSelfLimited reports whether task t limits its own duration, as recorded by
// [Budget.MarkSelfLimited].
func (b *Budget) IsSelfLimited(t Task) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.selfLimited[t]
}

// Begin records that the shutdown starts at now. total is the time allowed for the whole shutdown,
// or 0 if none is configured. reserves is the sum of [Stage.Reserve] over all stages.
func (b *Budget) Begin(now time.Time, total, reserves time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begun, b.began, b.reserves = true, now, reserves
	b.total, b.end = total, now.Add(total)
}

// AddDeadline registers the deadline of a caller that waits for the shutdown, and returns a
// function that unregisters it. The deadline shortens no stage's timeout, because it limits only that
// caller's wait, and the process may keep running afterwards. Only tasks that consult [Budget.Span]
// or [Budget.AllowBeforeDeadline] adapt to it.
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

// Enter makes s the current stage of the shutdown.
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

// Allow returns timeout, shortened if a wait that starts at now would otherwise use time that is
// reserved for later stages. Even when the budget is used up, Allow grants up to a quarter of the
// current stage's reserve.
func (b *Budget) Allow(now time.Time, timeout time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total == 0 {
		return timeout
	}
	left := b.end.Sub(now) - b.scaled(b.stage.Later)
	return min(timeout, max(left, b.minimum()))
}

// AllowBeforeDeadline returns timeout, shortened so that a wait that began at since takes at most
// half of the time from then until the latest deadline registered with [Budget.AddDeadline]. Use it
// for a wait that may well be in vain: a deadline reserves no time for the later stages, so the
// wait has to leave them some.
//
// A deadline has no effect if the stop budget ends the caller's wait first, because the budget has
// its own reserves; see [Budget.IsExhausted].
func (b *Budget) AllowBeforeDeadline(now, since time.Time, timeout time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	left := b.untilDeadline(now)
	if left == 0 || b.total > 0 && b.end.Sub(now)-b.scaled(StoresReserve) <= left {
		return timeout
	}
	return min(timeout, (now.Sub(since)+left)/2)
}

// IsExhausted reports whether a wait that began at since must stop because the shutdown is running
// out of time. The wait stops early enough to leave the time reserved for the later shutdown
// stages, plus half of the time reserved for the current stage. Even so, every wait is allowed a
// short minimum time.
//
// If the shutdown has no total time limit, the parameter unstated limits the wait instead, and 0
// means no limit. A deadline registered with [Budget.AddDeadline] extends such a wait until that
// deadline.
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

// UntilDeadline returns the time from now until the latest deadline registered with
// [Budget.AddDeadline], or 0 if none is in the future.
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

// Span returns when the shutdown began, and how long it may take from that moment. limit is the
// configured total or the time up to the latest deadline of a waiting caller, whichever is shorter,
// and 0 if there is neither. Tasks use Span to decide how much optional work to do.
func (b *Budget) Span(now time.Time) (began time.Time, limit time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	left := b.untilDeadline(now)
	if left == 0 || b.total > 0 && b.end.Sub(now) < left {
		return b.began, b.total
	}
	return b.began, now.Sub(b.began) + left
}

// End returns the time by which the caller must finish in order to leave the duration reserve of
// the stop budget for later work. stated is false if there is no such time, because no total was
// passed to [Budget.Begin].
//
// A short budget scales down the times that are reserved for the shutdown stages. End scales
// reserve down by the same factor.
func (b *Budget) End(reserve time.Duration) (end time.Time, stated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total == 0 {
		return time.Time{}, false
	}
	return b.end.Add(-b.scaled(reserve)), true
}

// BeginWait records that a task has begun a wait whose length the budget limits. The task must call
// end when the wait is over; until then, [Budget.IsWaiting] returns true.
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

// IsWaiting reports whether any wait registered with [Budget.BeginWait] is still in progress.
func (b *Budget) IsWaiting() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waits > 0
}

// NoteCutOff records the description of some work that was aborted because the stop budget ran out.
// Duplicates are ignored.
func (b *Budget) NoteCutOff(work string) { b.SetCutOff(work, work) }

// SetCutOff is like [Budget.NoteCutOff], but replaces the description that has the same key. Use it
// for a count that grows during the shutdown.
func (b *Budget) SetCutOff(key, work string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cutOff == nil {
		b.cutOff = map[string]string{}
	}
	b.cutOff[key] = work
}

// CutOff returns the sorted descriptions of the work that was aborted because the stop budget ran
// out, as recorded by [Budget.NoteCutOff].
func (b *Budget) CutOff() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Values(b.cutOff))
}

// minimum returns the time that each wait in the current stage is granted even if the budget has
// run out.
func (b *Budget) minimum() time.Duration { return b.scaled(b.stage.Reserve / 4) }

// scaled returns reserve, reduced proportionally if the reserves of all stages together exceed
// reservedFraction of the stop budget.
func (b *Budget) scaled(reserve time.Duration) time.Duration {
	available := reservedFraction * float64(b.total)
	if available >= float64(b.reserves) {
		return reserve
	}
	return time.Duration(float64(reserve) * (available / float64(b.reserves)))
}
