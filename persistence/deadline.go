package persistence

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// deadlines enforces the time limits of a system's calls to its stores. A timer for each call would be the largest cost of a
// write. Limits of one length expire in the order in which they began, so they share a queue, and only its first needs a timer.
// deadlines is safe for concurrent use.
type deadlines struct {
	sys *actor.System

	mu       sync.Mutex
	byLength map[time.Duration]*deadlineQueue
}

// deadlineQueue has the running limits of one length, the oldest first. It is discarded as soon as it is empty, so
// an idle system has no timer.
type deadlineQueue struct {
	length      time.Duration
	first, last *deadline
	timer       actor.Timer // fires no later than first expires
}

// deadline is one limit, and part of the call that it limits. The lock of [deadlines] guards it.
type deadline struct {
	call       limitedCall
	began      time.Time
	queue      *deadlineQueue // nil unless the limit runs
	prev, next *deadline
}

// limitedCall is a call of a store with a [deadline].
type limitedCall interface {
	// expire is called when the time is over, perhaps just after the deadline was stopped. It must not block.
	expire()
}

// start begins a limit that doesn't run yet.
func (all *deadlines) start(d *deadline, call limitedCall, now time.Time, length time.Duration) {
	all.mu.Lock()
	defer all.mu.Unlock()
	q := all.byLength[length]
	if q == nil {
		q = all.newQueue(length)
	}
	*d = deadline{call: call, began: now, queue: q, prev: q.last}
	if q.last == nil {
		q.first = d
	} else {
		q.last.next = d
	}
	q.last = d
}

// stop ends a limit, unless it has ended already.
func (all *deadlines) stop(d *deadline) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if d.queue != nil {
		all.remove(d)
	}
}

// newQueue adds a queue for a limit that begins now. The caller holds the lock.
func (all *deadlines) newQueue(length time.Duration) *deadlineQueue {
	if all.byLength == nil {
		all.byLength = map[time.Duration]*deadlineQueue{}
	}
	q := &deadlineQueue{length: length}
	all.byLength[length] = q
	all.setTimer(q, length)
	return q
}

// setTimer plans the next check of a queue. The caller holds the lock.
func (all *deadlines) setTimer(q *deadlineQueue, after time.Duration) {
	q.timer = all.sys.Clock().AfterFunc(after, func() {
		for _, call := range all.takeExpired(q) {
			call.expire()
		}
	})
}

// takeExpired removes the limits whose time is over, and sets the timer for the others.
func (all *deadlines) takeExpired(q *deadlineQueue) (expired []limitedCall) {
	all.mu.Lock()
	defer all.mu.Unlock()
	now := all.sys.Clock().Now()
	for q.first != nil {
		if left := q.length - now.Sub(q.first.began); left > 0 {
			all.setTimer(q, left)
			break
		}
		expired = append(expired, q.first.call)
		all.remove(q.first)
	}
	return expired
}

// remove takes a limit from its queue. The caller holds the lock.
func (all *deadlines) remove(d *deadline) {
	q := d.queue
	if d.prev == nil {
		q.first = d.next
	} else {
		d.prev.next = d.next
	}
	if d.next == nil {
		q.last = d.prev
	} else {
		d.next.prev = d.prev
	}
	*d = deadline{}
	if q.first == nil {
		q.timer.Stop()
		delete(all.byLength, q.length)
	}
}
