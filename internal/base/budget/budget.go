package budget

import (
	"slices"
	"sync"
	"time"
)

// The reserves of all stages together get at most these fractions of a stated time. A caller's deadline gets the
// smaller fraction, because programs also pass deadlines that are only meant to bound the call.
const (
	reservedOfSetting  = 0.5
	reservedOfDeadline = 0.2
)

// Stage is a step of a shutdown.
type Stage struct {
	Name    string
	Timeout time.Duration // applies unless the budget is shorter
	Reserve time.Duration // what earlier stages leave for this stage
	Later   time.Duration // the sum of the reserves of all later stages
}

// Task identifies a task of a stage.
type Task struct{ Stage, Name string }

// Budget is the extension of a system that knows how much time its stop has left. The zero value belongs to a system
// that runs. A Budget is safe for concurrent use.
type Budget struct {
	mu          sync.Mutex
	silence     time.Duration
	selfLimited map[Task]bool

	begun     bool
	reserves  time.Duration // of all stages
	limits    []*limit
	stage     Stage
	enteredAt time.Time
	cutOff    []string
}

// limit is a stated time.
type limit struct {
	from, end time.Time
	isSetting bool // otherwise a caller's deadline
}

// New makes the extension. S is *actor.System.
func New[S any](S) (*Budget, error) { return &Budget{}, nil }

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
	b.begun, b.reserves = true, reserves
	if total > 0 {
		b.limits = append(b.limits, &limit{from: now, end: now.Add(total), isSetting: true})
	}
}

// AddDeadline adds the deadline of a caller that waits for the stop. The caller withdraws the deadline when it stops
// waiting: a process that still runs then has more time.
func (b *Budget) AddDeadline(now, deadline time.Time) (withdraw func()) {
	if !deadline.After(now) {
		return func() {}
	}
	added := &limit{from: now, end: deadline}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limits = append(b.limits, added)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.limits = slices.DeleteFunc(b.limits, func(l *limit) bool { return l == added })
	}
}

// Enter begins a stage.
func (b *Budget) Enter(now time.Time, s Stage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stage, b.enteredAt = s, now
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
	for _, l := range b.limits {
		if b.shortensTimeouts(l) {
			left := l.end.Sub(now) - b.scaled(l, b.stage.Later)
			timeout = min(timeout, max(left, b.minimum(l)))
		}
	}
	return timeout
}

// IsExhausted reports whether a wait that began at since has to end. Half of the stage's reserve then remains for the
// work that follows the wait. unstated limits the wait if no time is stated; 0 means no limit.
func (b *Budget) IsExhausted(now, since time.Time, unstated time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	waited := now.Sub(since)
	if len(b.limits) == 0 {
		return b.begun && unstated > 0 && waited >= unstated
	}
	overtime := now.Sub(b.enteredAt) >= b.stage.Timeout
	return slices.ContainsFunc(b.limits, func(l *limit) bool {
		onlyReserveLeft := l.end.Sub(now) <= b.scaled(l, b.stage.Later+b.stage.Reserve/2)
		return onlyReserveLeft && waited >= b.minimum(l) && (overtime || b.shortensTimeouts(l))
	})
}

// Left returns the time until the earliest stated end, or 0 if no time is stated or left.
func (b *Budget) Left(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.limits) == 0 {
		return 0
	}
	earliest := slices.MinFunc(b.limits, func(x, y *limit) int { return x.end.Compare(y.end) })
	return max(earliest.end.Sub(now), 0)
}

// End returns when only a reserve remains of the total that was given to [Budget.Begin]. stated is false without a total.
func (b *Budget) End(reserve time.Duration) (end time.Time, stated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.limits {
		if l.isSetting {
			return l.end.Add(-b.scaled(l, reserve)), true
		}
	}
	return time.Time{}, false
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

func (b *Budget) shortensTimeouts(l *limit) bool { return l.isSetting || len(b.cutOff) > 0 }

// minimum returns the time that each step of the current stage gets, however late the step begins.
func (b *Budget) minimum(l *limit) time.Duration { return b.scaled(l, b.stage.Reserve/4) }

// scaled shrinks a reserve in proportion if the reserves of all stages would take too much of a stated time.
func (b *Budget) scaled(l *limit, reserve time.Duration) time.Duration {
	fraction := reservedOfDeadline
	if l.isSetting {
		fraction = reservedOfSetting
	}
	available := fraction * float64(l.end.Sub(l.from))
	if available >= float64(b.reserves) {
		return reserve
	}
	return time.Duration(float64(reserve) * (available / float64(b.reserves)))
}
