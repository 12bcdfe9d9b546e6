package pace

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// Few is the number of units up to which work needs no pacing: it takes a few milliseconds, so callers do it at once.
const Few = 1024

// Clock is actor.Clock, with actor.Timer as T.
type Clock[T Timer] interface {
	Now() time.Time
	AfterFunc(d time.Duration, f func()) T
}

// Timer is actor.Timer.
type Timer interface{ Stop() bool }

// Step identifies the step that waits for a unit. The zero Step waits for nothing. The type is small because millions of
// records may have a field of it.
type Step uint8

// Job is work of many similar units. A unit costs about as much as one turn of an actor.
type Job struct {
	// Due is when the job should have ended. With the zero time it runs as fast as the limits of a step allow.
	Due time.Time
	// Units is the size of the job. A job without units is ignored.
	Units int
	// Whole says that Start must get all units in one call.
	Whole bool
	// Acknowledged says that units go on after Start has returned, and that steps wait for them.
	Acknowledged bool
	// Assisted lets [Pacer.Assist] start units once the job is overdue.
	Assisted bool
	// Start starts the units in [from, to), and returns for how many of those units [Pacer.Done] will be called. Start must not
	// block. It may add jobs, and may run concurrently for different units.
	Start func(from, to int, step Step) (pending int)
}

// queuedJob is a job whose first units may have been started.
type queuedJob struct {
	Job
	next int
}

// portion is a range of a job's units.
type portion struct {
	job      *queuedJob
	from, to int
}

// progress is the state of a step. The pacer's lock guards it.
type progress struct {
	sample
	id           Step
	acknowledged bool
	began, heard time.Time       // heard is the time of the latest acknowledgement
	room         int             // units that may still be started
	pending      int             // units that will be acknowledged
	done         []time.Duration // when each acknowledgement has come, since began
	late         int             // acknowledgements of the stragglers of earlier steps
	needed       int             // acknowledgements that complete the step; 0 while it starts units
}

// Pacer runs jobs in steps. It is safe for concurrent use, and holds no lock while it calls a job. So callers of Add and
// Done may hold the locks that their jobs take.
type Pacer struct {
	now   func() time.Time
	after func(time.Duration, func()) Timer
	units atomic.Int64 // that haven't been started; changed under mu

	mu     sync.Mutex
	jobs   []*queuedJob // by due time
	active bool         // a step runs, or a timer will begin one
	sizer  sizer

	latest     Step
	open       map[Step]*progress // the steps whose acknowledgements count: the latest, and those that have outlasted their wait
	stragglers map[Step]int       // how many units of each step haven't ended since the step was left behind
	deadline   Timer              // ends the wait for the latest step; nil unless the pacer waits
}

// New returns a pacer without jobs.
func New[T Timer](clock Clock[T]) *Pacer {
	return &Pacer{now: clock.Now, after: func(d time.Duration, f func()) Timer { return clock.AfterFunc(d, f) }}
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

// Done acknowledges the end of a unit.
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
	if p.deadline != nil {
		p.deadline.Stop()
		p.deadline = nil
		p.endStep(s)
	}
}

// stragglerEnded takes an acknowledgement for a step that is no longer open. The caller holds the lock.
func (p *Pacer) stragglerEnded(step Step) {
	if p.stragglers[step] == 0 {
		return
	}
	p.stragglers[step]--
	if s := p.open[p.latest]; s != nil {
		s.late++
	}
}

// Assist starts some units of an overdue job on the caller's goroutine. Whatever causes the work calls Assist, so that the work
// can't pile up without a bound. The caller must hold no lock that a job takes.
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

// beginStep returns the next step. If no job is left, the pacer rests.
func (p *Pacer) beginStep() *progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.jobs) == 0 {
		p.active, p.jobs, p.open, p.stragglers, p.sizer = false, nil, nil, nil, sizer{}
		return nil
	}
	now, first := p.now(), p.jobs[0]
	size := p.sizer.next(int(p.units.Load()), first.Due.Sub(now), first.Acknowledged)
	p.latest = max(1, p.latest+1)
	s := &progress{sample: sample{size: size}, id: p.latest, acknowledged: first.Acknowledged, began: now, heard: now, room: size}
	if p.open == nil {
		p.open, p.stragglers = map[Step]*progress{}, map[Step]int{}
	}
	delete(p.stragglers, s.id)
	p.open[s.id] = s
	return s
}

// runBatch starts the next units of a step.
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
		part := p.take(min(s.room, maxStep-taken))
		parts = append(parts, part)
		taken += part.to - part.from
		s.room -= part.to - part.from
	}
	return parts
}

// continues reports whether a step takes further units: all with acknowledgements, or all without. The caller holds the lock.
func (p *Pacer) continues(s *progress) bool {
	return s.room > 0 && len(p.jobs) > 0 && p.jobs[0].Acknowledged == s.acknowledged
}

// take takes units of the first job. The caller holds the lock.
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

// await makes a step wait for most of its pending units. A few slow units don't hold up the others. The caller holds the lock.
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
		p.wait(s, longStep, p.sizer.patience(len(p.open)))
	}
}

// wait looks at a step after an interval. patience is the time that the step has left. The caller holds the lock.
func (p *Pacer) wait(s *progress, interval, patience time.Duration) {
	interval = min(interval, patience)
	p.deadline = p.after(interval, func() { p.look(s, interval, patience-interval) })
}

// look ends a step that waits only for stragglers. When the patience is over, look goes on with a small step. The late step
// then stays open, because only its end tells slow units from stuck units.
func (p *Pacer) look(s *progress, interval, patience time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[s.id] != s {
		return // a step has completed while the timer fired
	}
	p.deadline = nil
	seen := backlog{done: s.done, waited: p.now().Sub(s.began), pending: s.pending - len(s.done), late: s.late}
	for _, count := range p.stragglers { //det:ok a sum
		seen.earlier += count
	}
	switch {
	case seen.hasOnlyStragglers():
		p.sizer.straggled(s.size, seen.hadQueue())
		p.stragglers[s.id] = seen.pending
		clear(p.open)
		p.endStep(s)
	case patience > 0:
		p.wait(s, 2*interval, patience)
	default:
		p.sizer.stalled()
		p.endStep(s)
	}
}

// complete sizes the next steps by a step that has got its acknowledgements. The caller holds the lock.
func (p *Pacer) complete(s *progress) {
	s.took = p.now().Sub(s.began)
	p.sizer.adapt(s.sample)
	clear(p.open)
}

// endStep schedules the next step. The caller holds the lock.
func (p *Pacer) endStep(s *progress) {
	p.after(p.sizer.ended(p.now().Sub(s.began)), p.runStep)
}
