package actor

import (
	"cmp"
	"fmt"
	"runtime"
	"sync"
)

// Dedicated is the spawn option that runs an actor on separate goroutines: a bulkhead for
// actors that block or compute for a long time. All actors of a system with the same
// class share its goroutines. When all of them are busy, further actors of the class
// wait; other actors aren't affected. Goroutines start when there is work and end when
// there is none.
//
// Children don't inherit the option. It only works with the executor that a system makes
// for itself; others, such as the simulator's, run the actor like any other.
type Dedicated struct {
	// Class is the name of the goroutine pool. The first actor of a class determines the pool's
	// size, and a later spawn with a different size fails.
	Class string
	// Goroutines is how many actors of the class can be in a turn at once. Zero means the
	// size that the class already has, or 16 for a new class. A higher number lets more
	// calls block at once; a lower one protects the service that they call.
	Goroutines int
}

func (d Dedicated) applySpawn(o *options) { o.dedicated = &d }

// Pinned is the spawn option that gives an actor its own operating system thread for
// life, for code that is bound to a thread. Like [Dedicated], it isn't inherited by
// children and needs the system's own executor.
type Pinned struct{}

func (Pinned) applySpawn(o *options) { o.pinned = true }

const dedicatedGoroutines = 16

// inBulkhead reports whether the actor is [Dedicated] or [Pinned], and so runs on a [bulkhead]
// instead of the shared workers.
func (o *options) inBulkhead() bool { return o.pinned || o.dedicated != nil }

// bulkhead is a run queue with its own goroutines. It serves one [Dedicated] class or one [Pinned]
// actor.
type bulkhead struct {
	p      *workers
	most   int
	pinned bool
	wake   chan struct{} // wakes the goroutine of a Pinned actor

	// mu guards the run queue and the state of its goroutines (the fields ready, running, usage and
	// idle).
	mu      sync.Mutex
	ready   fifo
	running int
	usage   usage
	idle    bool // whether the goroutine of a Pinned actor is sleeping
}

type bulkheads struct {
	mu sync.Mutex
	m  map[string]*bulkhead
}

// bulkhead returns the run queue for an actor with the options o: a new one if it is [Pinned], or that
// of its class if it is [Dedicated]. It returns nil for other actors, and if the system has a
// custom executor.
func (s *System) bulkhead(o *options) *bulkhead {
	switch {
	case s.own == nil || !o.inBulkhead():
		return nil
	case o.pinned:
		return &bulkhead{p: s.own, most: 1, pinned: true, wake: make(chan struct{}, 1)}
	}
	l := &s.own.bulkheads
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.m == nil {
		l.m = map[string]*bulkhead{}
	}
	if l.m[o.dedicated.Class] == nil {
		l.m[o.dedicated.Class] = &bulkhead{p: s.own, most: cmp.Or(o.dedicated.Goroutines, dedicatedGoroutines)}
	}
	return l.m[o.dedicated.Class]
}

// checkClass returns an error if the class of d already exists with a different number of
// goroutines. d may be nil.
func (s *System) checkClass(d *Dedicated) error {
	if d == nil || d.Goroutines == 0 || s.own == nil {
		return nil
	}
	s.own.bulkheads.mu.Lock()
	defer s.own.bulkheads.mu.Unlock()
	if l := s.own.bulkheads.m[d.Class]; l != nil && l.most != d.Goroutines {
		return fmt.Errorf("Dedicated class %q has %d goroutines already: use the same number for all its actors, or leave Goroutines at 0", d.Class, l.most)
	}
	return nil
}

func (l *bulkhead) push(c *cell) {
	l.mu.Lock()
	l.ready.push(c)
	start, wakeUp := l.running < l.most, l.idle
	if start {
		l.usage.pass(l.running)
		l.running++
	}
	l.idle = false
	l.mu.Unlock()
	switch {
	case start && l.pinned:
		l.p.Go(l.runPinned)
	case start:
		l.p.Go(l.run)
	case wakeUp:
		l.wake <- struct{}{}
	}
}

// next removes and returns the next runnable cell. If there is none, it returns nil, and the
// calling goroutine must exit or, if it serves a [Pinned] actor, wait on l.wake.
func (l *bulkhead) next() *cell {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.ready.pop()
	switch {
	case c != nil:
	case l.pinned:
		l.idle = true
	default:
		l.usage.pass(l.running)
		l.running--
	}
	return c
}

// run runs cells until the queue is empty.
func (l *bulkhead) run() {
	w, alive := l.p.newWorker(), true
	w.setGoroutine()
	defer func() {
		if alive { // a handler called runtime.Goexit: continue on a new goroutine
			l.p.Go(l.run)
		}
	}()
	for {
		c := l.next()
		if c == nil {
			alive = false
			return
		}
		w.turnInBulkhead(c)
	}
}

// runPinned runs one cell until it has stopped. The goroutine never unlocks its thread,
// so the thread ends with it.
func (l *bulkhead) runPinned() {
	runtime.LockOSThread()
	w, alive := l.p.newWorker(), true
	w.setGoroutine()
	defer func() {
		if alive {
			l.p.Go(l.runPinned)
		}
	}()
	for alive {
		c := l.next()
		if c == nil {
			<-l.wake
			continue
		}
		w.turnInBulkhead(c)
		alive = c.phase != stopped
	}
}
