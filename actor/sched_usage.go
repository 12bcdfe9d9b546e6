package actor

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// DispatcherStats says how busy the goroutines are that run actors.
type DispatcherStats struct {
	// Name is "default" for the goroutines that run most actors, and "dedicated/CLASS" for those of
	// a [Dedicated] class. Actors that are [Pinned] have their own, which aren't listed.
	Name string
	// Goroutines is how many actors can be in a turn at once. If one blocks, the default dispatcher
	// lets another goroutine take its place.
	Goroutines int
	// Waiting is how many actors have messages and wait for their turn.
	Waiting int
	// Busy is how long the goroutines had work since the first call, all together. That call begins
	// the measurement.
	Busy time.Duration
}

// Dispatchers returns what runs the system's actors: the default dispatcher, and those of Dedicated
// classes, sorted by name. There are none if Config.Executor is set.
func (s *System) Dispatchers() []DispatcherStats {
	if s.own == nil {
		return nil
	}
	all := []DispatcherStats{s.own.dispatcher(s.clock)}
	l := &s.own.lanes
	l.mu.Lock()
	for class, lane := range l.m { //det:ok sorted below
		all = append(all, lane.dispatcher(class, s.clock))
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b DispatcherStats) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (p *workers) dispatcher(clock Clock) DispatcherStats {
	d := DispatcherStats{Name: "default", Goroutines: len(p.queues), Waiting: p.inbox.len()}
	for _, q := range p.queues {
		d.Waiting += int(q.waiting.Load())
		if q.next.Load() != nil {
			d.Waiting++
		}
	}
	d.Busy = p.idleTimes.busy(clock, p.queues)
	return d
}

// idleTimes adds up how long the workers sleep, once somebody has asked: the rest of the time they are
// busy. A worker notes the time itself, so whoever wakes it isn't held up. Times are in nanoseconds
// after the first call of busy, so a sleep that began earlier counts from 0.
type idleTimes struct {
	on    atomic.Bool // clock and since are set
	clock Clock
	since time.Time
	over  atomic.Int64 // sum of the rests that have ended

	mu   sync.Mutex // of those who ask
	last time.Duration
}

func (r *idleTimes) now() int64 { return int64(r.clock.Now().Sub(r.since)) }

// begin notes that the owner of a queue goes to sleep. Call it before the queue stops being busy.
func (r *idleTimes) begin(q *queue) {
	if r.on.Load() {
		q.idleSince.Store(r.now())
	}
}

// end notes that the owner is awake. Only the owner calls it, before the queue becomes busy.
func (r *idleTimes) end(q *queue) {
	if r.on.Load() {
		r.over.Add(r.now() - q.idleSince.Load())
	}
}

// busy returns how long the owners of the queues were awake, all together.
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
	// A rest that has just ended may count twice here, but never be left out.
	r.last = max(r.last, time.Duration(awake-r.over.Load()))
	return r.last
}

func (l *lane) dispatcher(class string, clock Clock) DispatcherStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return DispatcherStats{Name: "dedicated/" + class, Goroutines: l.most, Waiting: l.ready.len(), Busy: l.usage.read(clock, l.running)}
}

// usage adds up how long the goroutines of a lane are busy, once somebody has asked.
type usage struct {
	clock Clock // nil: nobody has asked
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

// read returns the sum.
func (u *usage) read(clock Clock, n int) time.Duration {
	if u.clock == nil {
		u.clock, u.since = clock, clock.Now()
	}
	u.pass(n)
	return u.busy
}
