package line

import (
	"container/list"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// A time slice is how long a line serves one group before it lets other goroutines run. It lasts
	// as long as the wait before it, within these bounds, so that a busy node doesn't starve the line.
	sliceMin, sliceMax = 2 * time.Millisecond, 20 * time.Millisecond
	// gapsAfter is how long a line must have been busy before it leaves gaps between its time slices.
	// It is long enough that a single burst of work isn't slowed down.
	gapsAfter = 500 * time.Millisecond
)

// Line grants turns to waiting goroutines. It is safe for concurrent use. A nil Line admits everyone.
type Line struct {
	clock actor.Clock
	turns int // number of goroutines that may have a turn at the same time
	gap   time.Duration

	mu                    sync.Mutex
	taken                 int            // number of turns that have been granted and not yet returned
	groups                map[any]*group // groups that have waiting goroutines, by their keys
	rotation              list.List      // each *group in groups; the first one is being served
	busySince, sliceBegan time.Time
	slice                 time.Duration // length of the current time slice
	betweenSlices         bool
}

// group holds the waiting goroutines that have joined a [Line] with the same key.
type group struct {
	key     any
	tickets list.List     // each waiting *Ticket, oldest first
	element *list.Element // position in Line.rotation
}

// Ticket is one goroutine's place in a [Line]. It can be used again after Leave. Its methods must not be
// called concurrently.
type Ticket struct {
	line    *Line // nil unless the goroutine is waiting or has its turn
	hasTurn atomic.Bool
	// Line.mu guards the fields below.
	group   *group
	element *list.Element // position in group.tickets
	wake    *actor.Latch
}

// New returns a line in which the given number of goroutines may have a turn at the same time.
// If the line stays busy, it admits nobody for the time gap after each time slice.
func New(clock actor.Clock, turns int, gap time.Duration) *Line {
	return &Line{clock: clock, turns: turns, gap: gap, groups: map[any]*group{}}
}

// Join adds t to the group with the given key, and opens wake when t has its turn.
func (l *Line) Join(t *Ticket, key any, wake *actor.Latch) {
	if l == nil {
		wake.Open()
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken == 0 && len(l.groups) == 0 {
		l.busySince = l.clock.Now()
		l.sliceBegan, l.slice = time.Time{}, sliceMin
	}
	g := l.groups[key]
	if g == nil {
		g = &group{key: key}
		l.groups[key], g.element = g, l.rotation.PushBack(g)
	}
	t.line, t.group, t.element, t.wake = l, g, g.tickets.PushBack(t), wake
	l.admit()
}

// Admits reports whether t has its turn in l.
func (l *Line) Admits(t *Ticket) bool { return l == nil || t.line == l && t.hasTurn.Load() }

// IsInLine reports whether t is waiting or has its turn.
func (t *Ticket) IsInLine() bool { return t.line != nil }

// Leave passes on the turn of t, or gives up its place. It does nothing if t is in no line.
func (t *Ticket) Leave() {
	l := t.line
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t.line = nil
	if t.hasTurn.Swap(false) {
		l.taken--
	} else {
		l.dequeue(t)
	}
	l.admit()
}

// dequeue removes t from its group, and an empty group from the line. The caller must hold l.mu.
func (l *Line) dequeue(t *Ticket) {
	g := t.group
	g.tickets.Remove(t.element)
	if g.tickets.Len() == 0 {
		delete(l.groups, g.key)
		l.rotation.Remove(g.element)
	}
	t.group, t.element, t.wake = nil, nil, nil
}

// admit grants the free turns, or ends the time slice if it is over. The caller must hold l.mu.
func (l *Line) admit() {
	for !l.betweenSlices && l.taken < l.turns && len(l.groups) > 0 {
		first, now := l.rotation.Front(), l.clock.Now()
		if l.sliceBegan.IsZero() { // the slice begins only now, so that it always grants a turn
			l.sliceBegan = now
		}
		if now.Sub(l.sliceBegan) >= l.slice {
			var gap time.Duration
			if now.Sub(l.busySince) >= gapsAfter {
				gap = l.gap
			}
			l.betweenSlices = true
			l.rotation.MoveToBack(first)
			l.clock.AfterFunc(gap, func() { l.beginSlice(now) })
			return
		}
		t := first.Value.(*group).tickets.Front().Value.(*Ticket)
		wake := t.wake
		l.dequeue(t)
		l.taken++
		t.hasTurn.Store(true)
		wake.Open()
	}
}

func (l *Line) beginSlice(previousEnded time.Time) {
	// Go runs a timer's function, and the goroutines that it wakes, before those that are already
	// runnable. Without this call, followers with long work would be admitted faster than they finish.
	runtime.Gosched()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.betweenSlices, l.sliceBegan = false, time.Time{}
	l.slice = min(max(l.clock.Now().Sub(previousEnded), sliceMin), sliceMax)
	l.admit()
}
