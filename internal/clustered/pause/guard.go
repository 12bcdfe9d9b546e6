package pause

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Guard decides whether the entities and singletons of a node may work. It starts without a
// deadline, which is also the state of a node that has no peers. It is safe for concurrent use.
type Guard struct {
	// active is set while there is a deadline or an observer.
	active atomic.Bool
	// checkedAt is the value of the processor's counter just before the clock last showed that the
	// deadline hadn't passed. It stays 0 unless usesCounter is set.
	checkedAt atomic.Uint64
	deadline  atomic.Value // holds a time.Time, which is zero if there is no deadline

	now         func() time.Time
	usesCounter bool
	observe     atomic.Value // holds a func(fmt.Stringer)

	mu      sync.Mutex
	waiting []func() // callbacks of WhenOpen
}

// Init sets the guard's clock, and must be called before any other method. isMachineClock reports
// whether now is time.Now. Any other clock may jump at any moment, so it is read at every check.
func (g *Guard) Init(now func() time.Time, isMachineClock bool) {
	g.now, g.usesCounter = now, isMachineClock
}

// IsActive reports whether actors must consult the guard. If not, it is open.
func (g *Guard) IsActive() bool { return g.active.Load() }

// WasJustOpen reports whether [Guard.IsOpen] has returned true within about the last millisecond,
// in which case the caller needn't call it again.
//
// Reading the clocks would add about a fifth to the cost of a message. The processor's counter is
// much cheaper, and it too shows every pause: it keeps running while a process is frozen, and a
// machine needs more than a millisecond to fall asleep and wake up. A counter that was reset, or
// that differs between processors, only causes another reading of the clocks.
func (g *Guard) WasJustOpen() bool { return counter()-g.checkedAt.Load() < counterWindow }

// IsOpen reads the clocks, and reports whether guarded actors may work.
func (g *Guard) IsOpen() bool {
	deadline, _ := g.deadline.Load().(time.Time)
	if deadline.IsZero() {
		return true
	}
	// The counter is read first. Otherwise a pause between the two readings would go unnoticed.
	before := counter()
	if Elapsed(deadline, g.now()) >= 0 {
		return false
	}
	if g.usesCounter {
		g.checkedAt.Store(before)
	}
	return true
}

// Admits is like [Guard.IsOpen], for an actor that is about to run if the result is true.
func (g *Guard) Admits(actor fmt.Stringer) bool {
	if !g.IsOpen() {
		return false
	}
	if observe, ok := g.observe.Load().(func(fmt.Stringer)); ok {
		observe(actor)
	}
	return true
}

// Observe makes [Guard.Admits] call f for each actor that it admits. It is for the simulator, which
// must also see the actors that run because a deadline is missing by mistake.
func (g *Guard) Observe(f func(actor fmt.Stringer)) {
	g.observe.Store(f)
	g.active.Store(true)
}

// WhenOpen calls f once, as soon as the guard is open. f must not block.
func (g *Guard) WhenOpen(f func()) {
	g.mu.Lock()
	g.waiting = append(g.waiting, f)
	g.mu.Unlock()
	// The guard may have opened since the caller's check, and nobody else would notice f then.
	g.wake()
}

// SetDeadline keeps the guard open until t, and closes it if t has passed.
func (g *Guard) SetDeadline(t time.Time) {
	g.deadline.Store(t)
	g.active.Store(true)
	g.wake()
}

// ClearDeadline opens the guard until the next call of [Guard.SetDeadline].
func (g *Guard) ClearDeadline() {
	g.deadline.Store(time.Time{})
	g.active.Store(g.observe.Load() != nil)
	g.wake()
}

// wake calls the waiting callbacks if the guard is open.
func (g *Guard) wake() {
	var due []func()
	g.mu.Lock()
	if len(g.waiting) > 0 && g.IsOpen() {
		due, g.waiting = g.waiting, nil
	}
	g.mu.Unlock()
	for _, f := range due {
		f()
	}
}

// Elapsed returns the time from one clock reading to another, according to the monotonic clock or
// the wall clock, whichever shows more. The monotonic clock stops while the machine sleeps, and the
// wall clock can be set back.
func Elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), time.Duration(to.UnixNano()-from.UnixNano()))
}
