package simtest

import "github.com/troupe-go/troupe/actor"

// kind is the kind of an event. It is part of the trace.
type kind uint8

const (
	kindTurn    kind = iota + 1 // an executor task runs, such as an actor's turn
	kindGo                      // the start of a function given to Executor.Go
	kindResume                  // a suspended coroutine continues
	kindTimer                   // a timer fires
	kindNet                     // a network event, such as a dial, a timeout or a service call
	kindDisk                    // a database call arrives, is answered, or polls its context
	kindFault                   // a fault is injected or ends
	kindNote                    // a note by the script or a checker
	kindDeliver                 // bytes reach the other end of a connection
)

var kindNames = [...]string{kindTurn: "turn", kindGo: "go", kindResume: "resume", kindTimer: "timer",
	kindNet: "net", kindDisk: "disk", kindFault: "fault", kindNote: "note", kindDeliver: "deliver"}

func (k kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return "?"
}

// event is an action that is scheduled for a point in virtual time. Exactly one of task, strand and
// call is set. For a timer, the event also serves as the actor.Timer.
type event struct {
	at   int64  // due time, in virtual nanoseconds since the world began
	tie  uint64 // random number that orders events with the same due time
	seq  uint64 // sequence number of scheduling; the final tie-breaker
	kind kind
	done bool // the event has run or was cancelled
	home *queue

	proc   *process // process that runs the event; nil for simulator events
	label  string   // description for the trace; must be deterministic
	arg    uint64   // numeric detail for the trace; must be deterministic
	task   actor.Task
	strand *strand
	call   func()
}

func (e *event) Stop() bool {
	if e.done {
		return false
	}
	e.done = true
	e.home.stopped++
	return true
}

// queue is the priority queue of scheduled events. Cancelled timers are removed lazily: when they
// reach the front, or when they make up more than half of the queue.
type queue struct {
	events  events
	stopped int
	spent   []*event // free list of finished events, to save allocations
}

// recycle keeps an event that has happened for reuse. It doesn't reuse timers: their
// owners may still stop them.
func (q *queue) recycle(e *event) {
	if e.kind != kindTimer {
		*e = event{}
		q.spent = append(q.spent, e)
	}
}

// fresh returns a pointer to a copy of its argument, reusing an event from the free list if
// possible.
func (q *queue) fresh(what event) *event {
	last := len(q.spent) - 1
	if last < 0 {
		return new(what) // &what would allocate in every call
	}
	e := q.spent[last]
	q.spent = q.spent[:last]
	*e = what
	return e
}

func (q *queue) push(e *event) {
	e.home = q
	q.events.push(e)
	if q.stopped > 64 && q.stopped > len(q.events)/2 {
		q.compact()
	}
}

// pop returns the next event that was not stopped, or nil.
func (q *queue) pop() *event {
	for len(q.events) > 0 {
		e := q.events.pop()
		if !e.done {
			return e
		}
		q.stopped--
	}
	return nil
}

func (q *queue) peek() (at int64, ok bool) {
	for len(q.events) > 0 {
		if e := q.events[0]; !e.done {
			return e.at, true
		}
		q.events.pop()
		q.stopped--
	}
	return 0, false
}

func (q *queue) compact() {
	live := q.events[:0]
	for _, e := range q.events {
		if !e.done {
			live = append(live, e)
		}
	}
	clear(q.events[len(live):])
	q.events = live
	q.stopped = 0
	q.events.init()
}

// before reports whether e runs before o. Events are ordered by due time, then by their random
// tie-breaker, and then by sequence number.
func (e *event) before(o *event) bool {
	if e.at != o.at {
		return e.at < o.at
	}
	if e.tie != o.tie {
		return e.tie < o.tie
	}
	return e.seq < o.seq
}

// events is a binary heap: container/heap written out for one type, for speed, because a
// seed pushes and pops a hundred thousand events.
type events []*event

func (h *events) push(e *event) {
	*h = append(*h, e)
	h.up(len(*h) - 1)
}

func (h *events) pop() *event {
	old := *h
	first, last := old[0], len(old)-1
	old[0], old[last] = old[last], nil
	*h = old[:last]
	if last > 0 {
		h.down(0)
	}
	return first
}

func (h events) init() {
	for i := len(h)/2 - 1; i >= 0; i-- {
		h.down(i)
	}
}

func (h events) up(i int) {
	e := h[i]
	for i > 0 {
		parent := (i - 1) / 2
		if !e.before(h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
}

func (h events) down(i int) {
	e := h[i]
	for {
		child := 2*i + 1
		if child >= len(h) {
			break
		}
		if child+1 < len(h) && h[child+1].before(h[child]) {
			child++
		}
		if !h[child].before(e) {
			break
		}
		h[i] = h[child]
		i = child
	}
	h[i] = e
}
