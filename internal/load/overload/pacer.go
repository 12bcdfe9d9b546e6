package overload

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// FewUnits is the number of units up to which work needs no pacing: it takes a few milliseconds, so
// callers do it at once.
const FewUnits = 1024

// PacerClock supplies the time and the timers for a [Pacer]. actor.Clock implements it, with
// actor.Timer as T.
type PacerClock[T PacerTimer] interface {
	Now() time.Time
	AfterFunc(d time.Duration, f func()) T
}

// PacerTimer is a timer that can be cancelled. actor.Timer implements it.
type PacerTimer interface{ Stop() bool }

// Step identifies the step (the group of work units) in which a unit was started. Keep it with the
// unit, and pass it to [Pacer.Done]. The zero Step means that the pacer isn't waiting for the unit.
// The type is one byte because millions of records may store it.
type Step uint8

// Job is background work that consists of many similar units, such as entities to stop. A unit
// should cost about as much as one turn of an actor.
type Job struct {
	// Due is when the job should be finished. With the zero time, the job runs as fast as the
	// pacer's limits allow.
	Due time.Time
	// Units is the number of work units in the job. A job without units is ignored.
	Units int
	// Whole specifies that the job can't be split: Start receives all units in one call.
	Whole bool
	// Acknowledged specifies that the job's units keep running after Start has returned. The pacer
	// then waits for calls of [Pacer.Done] before it starts more units.
	Acknowledged bool
	// Assisted lets [Pacer.Assist] start units once the job is overdue.
	Assisted bool
	// Start starts the units with indexes in [from, to), and returns how many of them will later be
	// acknowledged by passing step to [Pacer.Done]. Start must not block. It may add jobs, and may
	// run concurrently for different units.
	Start func(from, to int, step Step) (pending int)
}

// queuedJob is a job in the pacer's queue, with the index of its first unit that hasn't been
// started.
type queuedJob struct {
	Job
	next int
}

// portion is the range [from, to) of a background job's units of work.
type portion struct {
	job      *queuedJob
	from, to int
}

// progress tracks one step: a group of work units that the pacer starts together before it pauses.
// Pacer.mu guards it.
type progress struct {
	sample
	id           Step
	acknowledged bool
	// began is when the pacer began to start this group of work units, and heard is when one of
	// them last finished.
	began, heard time.Time
	quota        int // number of work units that may still be started in this group
	// pending is the number of work units started in this group that finish asynchronously, with a
	// call of [Pacer.Done].
	pending int
	// done holds the time at which each finished unit of work ended, measured from the start of its
	// group.
	done []time.Duration
	// late counts the slow work units of earlier groups that finished while this group was running.
	late int
	// needed is the number of units that must finish for the step to complete. It is 0 while the
	// step is still starting units.
	needed int
}

// Pacer runs background jobs a few units of work at a time, with pauses, so that requests don't
// queue behind them. It is safe for concurrent use, and holds no lock while it calls a job. So
// callers of Add and Done may hold the locks that their jobs take.
//
// Describe the work as a [Job] of many small units, and pass it to [Pacer.Add]. Each step starts
// some of the units. If a unit finishes asynchronously, acknowledge it with [Pacer.Done].
//
// # Guarantees
//
//   - A [Pacer] runs one step at a time, and pauses after each step. The job with the earliest due
//     time runs first.
//   - A step is no larger than the due time requires, unless there are stragglers.
//   - A step of asynchronous units completes when seven eighths of them have finished. Such steps
//     grow only while a larger step isn't proportionally slower. So a job misses its due time
//     rather than fill the queue of a saturated processor or database.
//   - A step doesn't wait for stragglers, however many there are. Stragglers are units that have
//     run for eight times the median duration of the step's finished units, and of which hardly any
//     finish. Slow units that finish steadily may be in a queue, and don't count as stragglers.
//   - While no acknowledgements arrive, only one small step begins every 5 to 20 s. Late
//     acknowledgements still count, so steps can grow large if the units are slow but don't delay
//     each other.
//   - Each unit of a job is started exactly once.
//   - All timing uses the injected clock. A pacer without jobs has no timer and no goroutine.
type Pacer struct {
	now   func() time.Time
	after func(time.Duration, func()) PacerTimer
	units atomic.Int64 // number of units not yet started; written only under mu

	mu     sync.Mutex
	jobs   []*queuedJob // jobs with units left to start, sorted by due time
	active bool         // whether a batch of work units is running or scheduled
	sizer  stepSizer

	latest Step
	// open holds the steps (batches of work units) whose completion the pacer is still tracking:
	// the latest step, and earlier steps that timed out.
	open map[Step]*progress
	// stragglers holds the number of unfinished units of each step that the pacer gave up waiting
	// for because only very slow units remained.
	stragglers map[Step]int
	// deadline triggers the next check on the latest group of work units. It is nil unless the
	// pacer is waiting for that group to finish.
	deadline PacerTimer
}

// NewPacer returns a pacer without jobs.
func NewPacer[T PacerTimer](clock PacerClock[T]) *Pacer {
	return &Pacer{now: clock.Now, after: func(d time.Duration, f func()) PacerTimer { return clock.AfterFunc(d, f) }}
}

// Add queues a job. It starts no unit itself.
func (p *Pacer) Add(job Job) {
	if job.Units <= 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	at := sort.Search(len(p.jobs), func(i int) bool { return p.jobs[i].Due.After(job.Due) })
	p.jobs = slices.Insert(p.jobs, at, &queuedJob{Job: job})
	p.units.Add(int64(job.Units))
	if !p.active {
		p.active = true
		p.after(0, p.runStep)
	}
}

// Done reports that one unit has finished. step is the value that [Job.Start] received for that
// unit.
func (p *Pacer) Done(step Step) {
	if step == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.open[step]
	if s == nil {
		p.stragglerEnded(step)
		return
	}
	now := p.now()
	s.done, s.silence, s.heard = append(s.done, now.Sub(s.began)), max(s.silence, now.Sub(s.heard)), now
	if len(s.done) != s.needed {
		return
	}
	p.complete(s)
	// Without this timer, a step is starting its units or is already scheduled. Scheduling another
	// one would run two steps at once.
	if p.deadline != nil {
		p.deadline.Stop()
		p.deadline = nil
		p.endStep(s)
	}
}

// stragglerEnded records that a unit of step has finished after the pacer stopped waiting for that
// step. The caller holds p.mu.
func (p *Pacer) stragglerEnded(step Step) {
	if p.stragglers[step] == 0 {
		return
	}
	p.stragglers[step]--
	if s := p.open[p.latest]; s != nil {
		s.late++
	}
}

// Assist starts up to the given number of work units of the first queued job, on the caller's
// goroutine. It does so only if that job is overdue and has Assisted set. Code that generates
// background work calls Assist to do a share of it, so that the work can't accumulate without
// limit. The caller must not hold any lock that a job acquires.
func (p *Pacer) Assist(units int) {
	if p.units.Load() == 0 {
		return
	}
	now := p.now()
	var part portion
	p.mu.Lock()
	if len(p.jobs) > 0 && p.jobs[0].Assisted && !now.Before(p.jobs[0].Due) {
		part = p.take(units)
	}
	p.mu.Unlock()
	if part.job != nil {
		part.job.Start(part.from, part.to, 0)
	}
}

func (p *Pacer) runStep() {
	if s := p.beginStep(); s != nil {
		p.runBatch(s)
	}
}

// beginStep chooses how many units of work to start next, and returns the record that tracks them.
// If no job is left, it resets the pacer and returns nil.
func (p *Pacer) beginStep() *progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.jobs) == 0 {
		p.active, p.jobs, p.open, p.stragglers, p.sizer = false, nil, nil, nil, stepSizer{}
		return nil
	}
	now, first := p.now(), p.jobs[0]
	size := p.sizer.next(int(p.units.Load()), first.Due.Sub(now), first.Acknowledged)
	// The id wraps around, and must skip the zero Step, which Done ignores.
	p.latest = max(1, p.latest+1)
	s := &progress{sample: sample{size: size}, id: p.latest, acknowledged: first.Acknowledged, began: now, heard: now, quota: size}
	if p.open == nil {
		p.open, p.stragglers = map[Step]*progress{}, map[Step]int{}
	}
	delete(p.stragglers, s.id)
	p.open[s.id] = s
	return s
}

// runBatch starts the next work units of the group s. It then schedules a further batch if the
// group is large, or else arranges to wait for the started units.
func (p *Pacer) runBatch(s *progress) {
	pending := 0
	for _, part := range p.takeBatch(s) {
		pending += part.job.Start(part.from, part.to, s.id)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.pending += pending
	if s.size > maxStep && p.continues(s) {
		p.after(batchPause, func() { p.runBatch(s) })
		return
	}
	p.await(s)
}

func (p *Pacer) takeBatch(s *progress) (parts []portion) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for taken := 0; taken < maxStep && p.continues(s); {
		part := p.take(min(s.quota, maxStep-taken))
		parts = append(parts, part)
		taken += part.to - part.from
		s.quota -= part.to - part.from
	}
	return parts
}

// continues reports whether more work units can be started in the group s. A group never mixes jobs
// whose units report their completion ([Job.Acknowledged]) with other jobs. The caller holds p.mu.
func (p *Pacer) continues(s *progress) bool {
	return s.quota > 0 && len(p.jobs) > 0 && p.jobs[0].Acknowledged == s.acknowledged
}

// take removes up to the given number of units from the first job, or all of them if the job is
// Whole, and returns their range. The caller holds p.mu.
func (p *Pacer) take(units int) portion {
	job := p.jobs[0]
	part := portion{job: job, from: job.next, to: min(job.next+units, job.Units)}
	if job.Whole {
		part.to = job.Units
	}
	job.next = part.to
	p.units.Add(int64(part.from - part.to))
	if job.next == job.Units {
		p.jobs[0], p.jobs = nil, p.jobs[1:]
	}
	return part
}

// await arranges for the next step to be scheduled once seven eighths of the pending units of s
// have finished, so that a few slow units don't delay the job. It doesn't block. The caller holds
// p.mu.
func (p *Pacer) await(s *progress) {
	s.needed = s.pending - s.pending/8
	switch {
	case s.needed == 0 || p.open[s.id] == nil: // in the second case, an earlier step has completed meanwhile
		delete(p.open, s.id)
		p.endStep(s)
	case len(s.done) >= s.needed:
		p.complete(s)
		p.endStep(s)
	default:
		p.wait(s, longStep, p.sizer.timeout(len(p.open)))
	}
}

// wait schedules a call of checkStep for s after interval. timeout is how much longer the pacer may
// wait for s in total. The caller holds p.mu.
func (p *Pacer) wait(s *progress, interval, timeout time.Duration) {
	interval = min(interval, timeout)
	p.deadline = p.after(interval, func() { p.checkStep(s, interval, timeout-interval) })
}

// checkStep runs on a timer while the step s, a batch of work units, is unfinished. timeout is how
// much longer the pacer may wait for s. The first of these cases applies:
//
//   - If only exceptionally slow units remain, checkStep schedules the next step without waiting
//     for them.
//   - If timeout is positive, it doubles interval and checks again later.
//   - Otherwise it schedules a next step of minimal size. It keeps tracking s, because only the
//     completion of s can show that its units were slow rather than stuck.
func (p *Pacer) checkStep(s *progress, interval, timeout time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[s.id] != s {
		return // a step has completed while the timer fired
	}
	p.deadline = nil
	seen := stepProgress{done: s.done, waited: p.now().Sub(s.began), pending: s.pending - len(s.done), late: s.late}
	for _, count := range p.stragglers { //det:ok a sum
		seen.earlier += count
	}
	switch {
	case seen.hasOnlyStragglers():
		p.sizer.straggled(s.size, seen.hadQueue())
		p.stragglers[s.id] = seen.pending
		clear(p.open)
		p.endStep(s)
	case timeout > 0:
		p.wait(s, 2*interval, timeout)
	default:
		p.sizer.stalled()
		p.endStep(s)
	}
}

// complete is called when enough work units of the group s have finished. It uses their duration to
// adapt the size of future groups. The caller holds p.mu.
func (p *Pacer) complete(s *progress) {
	s.took = p.now().Sub(s.began)
	p.sizer.adapt(s.sample)
	clear(p.open)
}

// endStep schedules the group of work units that follows s, after a pause. The caller holds p.mu.
func (p *Pacer) endStep(s *progress) {
	p.after(p.sizer.ended(p.now().Sub(s.began)), p.runStep)
}
