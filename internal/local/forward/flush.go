package forward

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// A flush forwards at most flushFactor times the messages that waited at its beginning, or minFlush messages. Then it
	// continues later, so that other senders can't keep the flushing goroutine.
	flushFactor = 8
	minFlush    = 1024
	// flushStallAfter is how long patient senders wait for a target that doesn't return.
	flushStallAfter = 10 * time.Second
)

// flushState is guarded by the lock of the queue.
type flushState struct {
	running bool   // a goroutine gives the first entry to the target
	paced   bool   // a flush has been interrupted, and the queue hasn't been empty since
	pauses  uint64 // identifies the latest interruption
}

// Open makes the queue forward to a target, and flushes. It does nothing if the queue is closed.
func (q *Queue[T]) Open(target Target[T]) (resumes bool) {
	q.setTarget(&target)
	return q.Flush()
}

// Hold makes messages wait from now on. It doesn't wait for calls of the target that have begun.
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

// hold makes the senders that wait for a connection wait by the rules of a holding queue.
func (q *Queue[T]) hold(after *effects[T]) {
	if q.flush.paced {
		q.setPaced(false)
		q.wake(after)
	}
	q.target = nil
	q.publish()
}

// Flush forwards messages on the caller's goroutine, as far as the target takes them. It returns at once if another
// goroutine does so already. resumes says that Config.Resume will be called, unless the owner acts earlier.
func (q *Queue[T]) Flush() (resumes bool) { return q.run(true) }

// IsPaced reports whether the messages wait for room on a connection.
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
	q.waitsForRoom.Store(false)
	s := step[T]{target: q.target, m: q.entries[0].m, budget: max(minFlush, flushFactor*len(q.entries))}
	q.mu.Unlock()
	defer func() {
		if s.inTarget { // the target has panicked or ended the goroutine, and loses only this message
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

// step is the next call of a flush.
type step[T Message] struct {
	target   *Target[T] // nil: the flush is over
	m        T
	budget   int
	inTarget bool
	moved    bool // the flush has forwarded a message
}

// settle takes the target's result for the first entry, and prepares the next step.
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

// pause arranges the call of Resume, for the time when room opens. room may be nil.
func (q *Queue[T]) pause(room *actor.Latch, after *effects[T]) {
	if !q.flush.paced { // senders may still wait by the rules of a holding queue, or have given up by those rules
		q.wake(after)
	}
	q.setPaced(true)
	q.waitsForRoom.Store(true)
	q.flush.pauses++
	after.pause, after.room = q.flush.pauses, room
}

// resumeAfter calls Resume on a timer, because a latch opens on a goroutine that may hold a lock, or write to a connection.
func (q *Queue[T]) resumeAfter(room *actor.Latch, pause uint64) {
	soon := func() { q.cfg.System.Clock().AfterFunc(0, func() { q.resume(pause) }) }
	if room == nil {
		soon()
	} else {
		room.Notify(soon)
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
		q.waitsForRoom.Store(false)
	}
	q.flush.paced = paced
}

// flushProgress changes while a forwarding queue moves. It also changes while the queue waits for a connection, which
// has a timeout of its own.
func (q *Queue[T]) flushProgress() uint64 {
	if q.waitsForRoom.Load() {
		return q.moved.Add(1)
	}
	return q.moved.Load()
}
