package actor

import (
	"cmp"
	"slices"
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
	d := DispatcherStats{Name: "default", Goroutines: len(p.queues), Waiting: int(p.inboxed.Load())}
	for _, q := range p.queues {
		d.Waiting += int(q.waiting.Load())
		if q.next.Load() != nil {
			d.Waiting++
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idleTimes.clock == nil {
		p.idleTimes.clock, p.idleTimes.since = clock, clock.Now()
		for _, w := range p.sleeping {
			p.idleTimes.begin(w.queue)
		}
	}
	d.Busy = p.idleTimes.busy(p.queues)
	return d
}

// idleTimes adds up how long the workers sleep, once somebody has asked: the rest of the time they are
// busy. A worker notes the time itself, so whoever wakes it isn't held up. Times are in nanoseconds
// after since.
type idleTimes struct {
	clock Clock // nil: nobody has asked; guarded by the lock of workers
	since time.Time
	over  atomic.Int64 // sum of the rests that have ended
	last  time.Duration
}

func (r *idleTimes) now() int64 { return int64(r.clock.Now().Sub(r.since)) }

// begin notes that the owner of a queue goes to sleep. The caller holds the lock.
func (r *idleTimes) begin(q *queue) {
	if r.clock != nil {
		q.idleSince.Store(r.now() + 1) // 0 stands for a worker that is awake
	}
}

// end notes that the owner is awake. Only the owner calls it.
func (r *idleTimes) end(q *queue) {
	if began := q.idleSince.Load(); began > 0 {
		r.over.Add(r.now() - (began - 1))
		q.idleSince.Store(0)
	}
}

// busy returns how long the owners of the queues were awake, all together. The caller holds the lock.
func (r *idleTimes) busy(queues []*queue) time.Duration {
	now := r.now()
	awake := now * int64(len(queues))
	for _, q := range queues {
		if began := q.idleSince.Load(); began > 0 {
			awake -= now - (began - 1)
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
