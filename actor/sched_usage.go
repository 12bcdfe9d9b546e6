package actor

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// Dispatchers implements handle.Stats.
func (r runtimeOf) Dispatchers() []handle.DispatcherStats {
	s := r.sys
	if s.own == nil {
		return nil
	}
	all := []handle.DispatcherStats{s.own.dispatcher(s.clock)}
	l := &s.own.bulkheads
	l.mu.Lock()
	for class, bulkhead := range l.m { //det:ok sorted below
		all = append(all, bulkhead.dispatcher(class, s.clock))
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b handle.DispatcherStats) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (p *workers) dispatcher(clock Clock) handle.DispatcherStats {
	d := handle.DispatcherStats{Name: "default", Goroutines: len(p.queues), Waiting: p.inbox.len()}
	for _, q := range p.queues {
		d.Waiting += int(q.waiting.Load())
		if q.next.Load() != nil {
			d.Waiting++
		}
	}
	d.Busy = p.idleTimes.busy(clock, p.queues)
	return d
}

// idleTimes sums the time that the workers sleep, from which their busy time is derived. Measuring
// starts with the first call of busy. Each worker reads the clock itself, so the goroutine that
// wakes it isn't delayed. Times are nanoseconds since measuring started, so an earlier sleep counts
// from 0.
type idleTimes struct {
	// on is set once the workers' idle time is being measured. It is set after the fields clock and
	// since have been initialised.
	on    atomic.Bool
	clock Clock
	since time.Time
	over  atomic.Int64 // total duration of the completed sleeps, in nanoseconds

	mu   sync.Mutex // serialises calls of the method idleTimes.busy
	last time.Duration
}

func (r *idleTimes) now() int64 { return int64(r.clock.Now().Sub(r.since)) }

// begin records that the worker of q is going to sleep. Call it before clearing q.busy.
func (r *idleTimes) begin(q *queue) {
	if r.on.Load() {
		q.idleSince.Store(r.now())
	}
}

// end records that the worker of q has woken up. Only that worker may call it, before it sets
// q.busy.
func (r *idleTimes) end(q *queue) {
	if r.on.Load() {
		r.over.Add(r.now() - q.idleSince.Load())
	}
}

// busy returns the total time that the workers of queues have been awake. The first call starts the
// measurement.
func (r *idleTimes) busy(clock Clock, queues []*queue) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.on.Load() {
		r.clock, r.since = clock, clock.Now()
		r.on.Store(true)
	}
	now := r.now()
	awake := now * int64(len(queues))
	for _, q := range queues {
		if !q.busy.Load() {
			awake -= now - q.idleSince.Load()
		}
	}
	// A sleep that has just ended may be subtracted twice, but is never missed. Taking the maximum
	// keeps the result from decreasing.
	r.last = max(r.last, time.Duration(awake-r.over.Load()))
	return r.last
}

func (l *bulkhead) dispatcher(class string, clock Clock) handle.DispatcherStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return handle.DispatcherStats{Name: "dedicated/" + class, Goroutines: l.most, Waiting: l.ready.len(), Busy: l.usage.read(clock, l.running)}
}

// usage sums the time that the goroutines of a [Dedicated] class are busy. Measuring starts with
// the first call of read.
type usage struct {
	clock Clock // source of time; nil until measuring starts
	since time.Time
	busy  time.Duration
}

// pass adds the time since the last call, during which n goroutines were busy. It must be called
// before n changes.
func (u *usage) pass(n int) {
	if u.clock == nil {
		return
	}
	now := u.clock.Now()
	u.busy += now.Sub(u.since) * time.Duration(n)
	u.since = now
}

// read returns the total busy time. n is the number of goroutines that are currently busy. The
// first call starts the measurement.
func (u *usage) read(clock Clock, n int) time.Duration {
	if u.clock == nil {
		u.clock, u.since = clock, clock.Now()
	}
	u.pass(n)
	return u.busy
}
