package actor

import (
	"container/heap"
	"fmt"
	"slices"
	"sync"
	"time"
)

// errSystemEnded is the error of an ask that was still waiting when its system ended.
var errSystemEnded = fmt.Errorf("the system has %w before the answer came; the request may have been handled", ErrStopped)

// askLimits tracks a system's open asks, in order to fail each of them at its deadline or when the
// system stops. It is divided into stripes to reduce lock contention.
type askLimits []limitStripe

// of returns the stripe (a separately locked part of the table of open asks) that is responsible
// for the ask r.
func (all askLimits) of(r *reply) *limitStripe { return &all[r.stripe(len(all))] }

// close fails all open asks, and causes later asks to fail too. It is called when the system's last
// actor has stopped.
func (all askLimits) close() {
	var failures []func()
	for i := range all {
		for _, r := range all[i].close() {
			failures = append(failures, func() { r.decide(nil, errSystemEnded) })
		}
	}
	callAll(failures)
}

// limitStripe holds a subset of the system's open asks, and enforces their deadlines with one
// shared timer, because a timer per ask would cost more than the rest of the ask. With an injected
// clock each ask has its own timer instead, because tests count timers.
type limitStripe struct {
	mu      sync.Mutex
	waiting askHeap
	// recent holds the asks that have begun since the timer last fired, not in heap order. The timer
	// moves them to waiting. Most asks complete before that, and never pay for the heap.
	recent askHeap
	// untimed holds the asks whose deadlines are enforced by their contexts. To save time, it isn't
	// kept in heap order.
	untimed askHeap
	timer   Timer
	// due is the time at which the stripe's timer fires, or zero if the timer isn't set. The timer
	// isn't reset when an ask completes early.
	due    time.Time
	closed bool
	_      cacheLine
}

// askHeap is a min-heap of asks, ordered by deadline. It implements heap.Interface.
type askHeap []*reply

func (h askHeap) Len() int           { return len(h) }
func (h askHeap) Less(i, j int) bool { return h[i].deadline.Before(h[j].deadline) }

func (h askHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = int32(i+1), int32(j+1)
}

func (h *askHeap) Push(x any) { h.append(x.(*reply)) }

func (h *askHeap) append(r *reply) {
	*h = append(*h, r)
	r.place = int32(len(*h))
}

// askHeapKept is the capacity beyond which an empty heap frees its memory.
const askHeapKept = 4096

func (h *askHeap) Pop() any {
	r := (*h)[len(*h)-1]
	h.removeUnordered(r)
	return r
}

// removeUnordered removes r by moving the last element to its index. It doesn't restore the heap
// order.
func (h *askHeap) removeUnordered(r *reply) {
	all := *h
	last := len(all) - 1
	moved := all[last]
	all[r.place-1], moved.place = moved, r.place
	all[last], r.place = nil, 0
	*h = (*h)[:last]
	if last == 0 && cap(all) > askHeapKept {
		*h = nil
	}
}

// addUntimed registers an ask whose deadline is enforced by its context, so that the ask fails if
// the system stops. It returns false if the system has already stopped.
func (l *limitStripe) addUntimed(r *reply) bool {
	l.mu.Lock()
	open := !l.closed
	if open {
		l.untimed.append(r)
	}
	l.mu.Unlock()
	return open
}

func (l *limitStripe) removeUntimed(r *reply) {
	l.mu.Lock()
	if r.place > 0 {
		l.untimed.removeUnordered(r)
	}
	l.mu.Unlock()
}

// add registers the ask r. If timed is true, the stripe's timer enforces the deadline; otherwise
// the caller must. add returns false if the system has stopped.
func (l *limitStripe) add(r *reply, timed bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	if !timed {
		heap.Push(&l.waiting, r)
		return true
	}
	l.recent.append(r)
	if l.due.IsZero() || r.deadline.Before(l.due) {
		l.setTimer(r.deadline)
	}
	return true
}

// setTimer resets the stripe's timer to fire at due. The caller must hold l.mu.
func (l *limitStripe) setTimer(due time.Time) {
	if l.timer != nil {
		l.timer.Stop()
	}
	l.due, l.timer = due, realClock{}.AfterFunc(realClock{}.MonotonicUntil(due), l.expire)
}

// expire arranges for the ask to fail at its deadline or when the system stops. The caller must
// call stop on the result once the ask has completed.
func (r *reply) expire() askExpiry {
	_, real := r.sys.clock.(realClock)
	e := askExpiry{reply: r}
	if !r.sys.askLimits.of(r).add(r, real) {
		r.decide(nil, errSystemEnded)
	} else if !real {
		e.timer = r.sys.clock.AfterFunc(r.timeLimit, r.timeout)
	}
	return e
}

func (r *reply) timeout() { r.decide(nil, timedOut(r.timeLimit)) }

// askExpiry is a handle on an ask's pending timeout. Its stop method cancels the timeout, and
// removes the ask from the system's table of open asks.
type askExpiry struct {
	reply *reply
	timer Timer // the ask's own timer; nil with the real clock
}

func (e askExpiry) stop() {
	l := e.reply.sys.askLimits.of(e.reply)
	l.mu.Lock()
	switch i := int(e.reply.place - 1); {
	case i < 0: // the timer or the system's stop has already removed the ask
	case i < len(l.recent) && l.recent[i] == e.reply:
		l.recent.removeUnordered(e.reply)
	default:
		heap.Remove(&l.waiting, i)
	}
	l.mu.Unlock()
	if e.timer != nil {
		e.timer.Stop()
	}
}

// expire fails the asks whose deadline has passed, and sets the timer for the next deadline.
func (l *limitStripe) expire() {
	var timeouts []func()
	l.mu.Lock()
	for _, r := range l.recent {
		heap.Push(&l.waiting, r)
	}
	l.recent = nil
	for now := (realClock{}).Now(); len(l.waiting) > 0 && !l.waiting[0].deadline.After(now); {
		timeouts = append(timeouts, heap.Pop(&l.waiting).(*reply).timeout)
	}
	l.due = time.Time{}
	if len(l.waiting) > 0 {
		l.setTimer(l.waiting[0].deadline)
	}
	l.mu.Unlock()
	// Fail the asks after unlocking, because their completion callbacks call askExpiry.stop, which
	// locks l.mu.
	callAll(timeouts)
}

// close removes and returns all asks, and refuses later ones.
func (l *limitStripe) close() []*reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	asks := slices.Concat(l.waiting, l.recent, l.untimed)
	for _, r := range asks {
		r.place = 0
	}
	l.waiting, l.recent, l.untimed, l.closed = nil, nil, nil, true
	if l.timer != nil {
		l.timer.Stop()
	}
	return asks
}
