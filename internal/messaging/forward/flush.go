package forward

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// One flush forwards at most flushFactor times the initial queue length, or minFlush messages
	// if that is more. It then continues from a timer, so that other senders can't keep the
	// flushing goroutine busy indefinitely.
	flushFactor = 8
	minFlush    = 1024
	// flushStallAfter is how long blocked senders wait if a call of the queue's target doesn't
	// return.
	flushStallAfter = 10 * time.Second
)

// flushState tracks the forwarding of queued messages to the target. It is guarded by Queue.mu.
type flushState struct {
	running bool // whether a goroutine is passing the first entry to the target
	// paced is set when a flush is interrupted, usually by backpressure. It is cleared when the
	// queue becomes empty or stops forwarding.
	paced  bool
	pauses uint64 // count of interrupted flushes, used to ignore stale timers
}

// Open starts forwarding to target, and returns the result of [Queue.Flush]. It does nothing if the
// queue is closed.
func (q *Queue[T]) Open(target Target[T]) (resumes bool) {
	q.setTarget(&target)
	return q.Flush()
}

// Hold stops forwarding, so that messages wait in the queue. It doesn't wait for calls of the
// target that are in progress.
func (q *Queue[T]) Hold() { q.setTarget(nil) }

func (q *Queue[T]) setTarget(target *Target[T]) {
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return
	}
	if target == nil {
		q.hold(&after)
		return
	}
	q.target = target
	q.publish()
}

// hold stops forwarding. It wakes the senders that were blocked by a full connection, because a
// holding queue has different rules for blocking. The caller must hold q.mu.
func (q *Queue[T]) hold(after *effects[T]) {
	if q.flush.paced {
		q.setPaced(false)
		q.wake(after)
	}
	q.target = nil
	q.publish()
}

// Flush forwards queued messages on the caller's goroutine for as long as the target accepts them.
// It returns at once if another goroutine is already flushing. resumes is true if the flush was
// interrupted, and a call of Config.Resume is scheduled to continue it. Other operations on the
// queue may cancel that call.
func (q *Queue[T]) Flush() (resumes bool) { return q.run(true) }

// IsPaced reports whether the queued messages are waiting for free capacity on a connection.
func (q *Queue[T]) IsPaced() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.flush.paced
}

func (q *Queue[T]) run(evenIfPaced bool) (resumes bool) {
	q.mu.Lock()
	idle := q.flush.running || q.target == nil || len(q.entries) == 0 || q.flush.paced && !evenIfPaced
	if idle {
		q.mu.Unlock()
		return false
	}
	q.flush.running = true
	q.waitsForCapacity.Store(false)
	s := step[T]{target: q.target, m: q.entries[0].m, budget: max(minFlush, flushFactor*len(q.entries))}
	q.mu.Unlock()
	defer func() {
		if s.inTarget { // the target has panicked or called Goexit; skip only this message
			s.budget = 0
			q.settle(&s, nil, nil)
		}
	}()
	for s.target != nil {
		s.inTarget = true
		retry, err := (*s.target)(s.m, true)
		s.inTarget = false
		resumes = q.settle(&s, retry, err)
	}
	return resumes
}

// step holds the state of a running flush, including the arguments for the next call of the target.
type step[T Message] struct {
	target   *Target[T] // target to call next; nil when the flush is over
	m        T
	budget   int
	inTarget bool
	moved    bool // whether this flush has forwarded any message
}

// settle handles retry and err, the results of passing the first queued message to the queue's
// target. It removes that message unless it has to be tried again, and stores the next message to
// forward in s, or ends the flush. resumes reports that the flush was interrupted and will be
// resumed later.
func (q *Queue[T]) settle(s *step[T], retry *actor.Latch, err error) (resumes bool) {
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case retry == nil && err != ErrHold:
		q.removeAt(0, &after)
		q.moved.Add(1)
		q.cfg.Gauges.Moved.Add(1)
		q.cfg.Stall.Reset()
		s.budget, s.moved = s.budget-1, true
		if q.senders.HaveGivenUp() {
			q.wake(&after)
		}
	case q.closed:
		q.discard(0, q.reason, &after)
	case q.target != s.target: // the result concerns a former target
		retry = nil
	case retry == nil:
		q.hold(&after)
	}
	more := q.target != nil && len(q.entries) > 0
	if more && retry == nil && s.budget > 0 {
		s.target, s.m = q.target, q.entries[0].m
		return false
	}
	s.target, q.flush.running = nil, false
	if more {
		q.pause(retry, &after)
	}
	if s.moved {
		q.wake(&after)
	}
	return more
}

// pause interrupts the flush, and arranges for Config.Resume to be called when the latch
// freeCapacity opens, or promptly if that latch is nil.
func (q *Queue[T]) pause(freeCapacity *actor.Latch, after *effects[T]) {
	if !q.flush.paced { // senders that blocked or gave up while the queue was holding must retry
		q.wake(after)
	}
	q.setPaced(true)
	q.waitsForCapacity.Store(true)
	q.flush.pauses++
	after.pause, after.freeCapacity = q.flush.pauses, freeCapacity
}

// resumeAfter resumes the flush once the latch freeCapacity has opened, or promptly if that latch
// is nil. It uses a timer, because the goroutine that opens the latch may hold a lock or be a
// connection's writer.
func (q *Queue[T]) resumeAfter(freeCapacity *actor.Latch, pause uint64) {
	soon := func() { q.cfg.System.Clock().AfterFunc(0, func() { q.resume(pause) }) }
	if freeCapacity == nil {
		soon()
	} else {
		freeCapacity.Notify(soon)
	}
}

func (q *Queue[T]) resume(pause uint64) {
	q.mu.Lock()
	latest := q.flush.pauses == pause
	q.mu.Unlock()
	switch {
	case !latest:
	case q.cfg.Resume != nil:
		q.cfg.Resume()
	default:
		q.Flush()
	}
}

func (q *Queue[T]) setPaced(paced bool) {
	switch {
	case paced == q.flush.paced:
	case paced:
		q.cfg.Gauges.Paced.Add(1)
	default:
		q.cfg.Gauges.Paced.Add(-1)
		q.waitsForCapacity.Store(false)
	}
	q.flush.paced = paced
}

// flushProgress returns a counter that grows as long as the queue is forwarding messages. It also
// grows while the queue waits for a full connection, because that wait has its own timeout.
func (q *Queue[T]) flushProgress() uint64 {
	if q.waitsForCapacity.Load() {
		return q.moved.Add(1)
	}
	return q.moved.Load()
}
