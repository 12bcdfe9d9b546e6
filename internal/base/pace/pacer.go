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

	step     Step // the latest
	began    time.Time
	done     int   // acknowledgements of the step
	needed   int   // acknowledgements that end the step; 0 unless the step waits
	deadline Timer // ends the wait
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

// Done acknowledges the end of a unit. It ignores units whose step has stopped waiting.
func (p *Pacer) Done(step Step) {
	if step == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if step != p.step {
		return
	}
	p.done++
	if p.done == p.needed {
		p.endStep()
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
	step, parts := p.beginStep()
	if len(parts) == 0 {
		return
	}
	pending := 0
	for _, part := range parts {
		pending += part.job.Start(part.from, part.to, step)
	}
	p.await(step, pending)
}

// beginStep takes the units of the next step: all with acknowledgements, or all without. If there are none, the pacer rests.
func (p *Pacer) beginStep() (_ Step, parts []portion) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.jobs) == 0 {
		p.active, p.jobs, p.sizer = false, nil, sizer{}
		return 0, nil
	}
	p.step = max(1, p.step+1)
	p.began, p.done = p.now(), 0
	first := p.jobs[0]
	room := p.sizer.next(int(p.units.Load()), first.Due.Sub(p.began), first.Acknowledged)
	for room > 0 && len(p.jobs) > 0 && p.jobs[0].Acknowledged == first.Acknowledged {
		part := p.take(room)
		parts = append(parts, part)
		room -= part.to - part.from
	}
	return p.step, parts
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

// await makes a step wait for most of its pending units. A few slow units don't hold up the others.
func (p *Pacer) await(step Step, pending int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.needed = pending - pending/8
	if p.done >= p.needed {
		p.endStep()
		return
	}
	p.deadline = p.after(patience, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.step == step && p.needed > 0 {
			p.endStep()
		}
	})
}

// endStep schedules the next step. The caller holds the lock.
func (p *Pacer) endStep() {
	if p.deadline != nil {
		p.deadline.Stop()
	}
	pause := p.sizer.ended(p.now().Sub(p.began), p.needed > 0)
	p.needed, p.deadline = 0, nil
	p.after(pause, p.runStep)
}
