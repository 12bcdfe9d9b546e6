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

// askLimits knows the asks that are waiting, and ends them when the system ends.
type askLimits []limitStripe

// of returns the stripe of an ask.
func (all askLimits) of(r *reply) *limitStripe { return &all[r.stripe(len(all))] }

// close ends all asks when the last actor has stopped, and refuses later ones.
func (all askLimits) close() {
	var failures []func()
	for i := range all {
		for _, r := range all[i].close() {
			failures = append(failures, func() { r.decide(nil, errSystemEnded) })
		}
	}
	callAll(failures)
}

// limitStripe has some of the waiting asks. It enforces their deadlines with one timer; a timer for each would cost more than
// the rest of the ask. That timer is used with the machine's clock only, because tests with other clocks count timers.
type limitStripe struct {
	mu      sync.Mutex
	waiting askHeap
	untimed askHeap // asks that their contexts end; unordered, to save time
	timer   Timer
	due     time.Time // when the timer fires, even if that ask has ended; zero: the timer isn't set
	closed  bool
	_       cacheLine
}

// askHeap has the ask with the first deadline on top. It implements heap.Interface.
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

// removeUnordered removes an ask, and gives its place to the last one.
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

// addUntimed registers an ask that its context ends. It returns false if the system has ended.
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

// add registers an ask. It returns false if the system has ended.
func (l *limitStripe) add(r *reply, timed bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	heap.Push(&l.waiting, r)
	if timed && (l.due.IsZero() || r.deadline.Before(l.due)) {
		l.setTimer(r.deadline)
	}
	return true
}

// setTimer makes the timer fire at the time. The caller holds the lock.
func (l *limitStripe) setTimer(due time.Time) {
	if l.timer != nil {
		l.timer.Stop()
	}
	l.due, l.timer = due, realClock{}.AfterFunc(realClock{}.MonotonicUntil(due), l.expire)
}

// expire ends the ask at its deadline or at the end of the system, unless the result is stopped first.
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

// askExpiry is the registration of an ask with askLimits.
type askExpiry struct {
	reply *reply
	timer Timer // of this ask alone; may be nil
}

func (e askExpiry) stop() {
	l := e.reply.sys.askLimits.of(e.reply)
	l.mu.Lock()
	if i := int(e.reply.place - 1); i >= 0 {
		heap.Remove(&l.waiting, i)
	}
	l.mu.Unlock()
	if e.timer != nil {
		e.timer.Stop()
	}
}

// expire ends the asks whose deadline has passed, and sets the timer for the next deadline.
func (l *limitStripe) expire() {
	var timeouts []func()
	l.mu.Lock()
	for now := (realClock{}).Now(); len(l.waiting) > 0 && !l.waiting[0].deadline.After(now); {
		timeouts = append(timeouts, heap.Pop(&l.waiting).(*reply).timeout)
	}
	l.due = time.Time{}
	if len(l.waiting) > 0 {
		l.setTimer(l.waiting[0].deadline)
	}
	l.mu.Unlock()
	callAll(timeouts)
}

// close removes and returns all asks, and refuses later ones.
func (l *limitStripe) close() []*reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	asks := slices.Concat(l.waiting, l.untimed)
	for _, r := range asks {
		r.place = 0
	}
	l.waiting, l.untimed, l.closed = nil, nil, true
	if l.timer != nil {
		l.timer.Stop()
	}
	return asks
}
