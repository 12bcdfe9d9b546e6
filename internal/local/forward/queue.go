package forward

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/wire"
)

// Queue keeps the messages for one target. It is safe for concurrent use.
type Queue[T Message] struct {
	cfg     Config[T]
	account *overload.Account

	direct atomic.Pointer[Target[T]] // the target while the queue forwards and is empty
	length atomic.Int64
	// The timer of waiting senders reads these two without the lock.
	moved        atomic.Uint64
	waitsForRoom atomic.Bool

	mu        sync.Mutex
	target    *Target[T] // nil: the queue holds
	closed    bool
	reason    actor.DropReason // of a closed queue
	entries   []entry[T]
	inherited int    // entries that don't count towards Max
	asks      int    // other entries that are asks
	arrivals  uint64 // the number of the latest entry
	// Asks have an account of their own, so that the bytes of tells can't exclude them.
	tellBytes, askBytes overload.Queue

	senders  backpressure.Waiters
	since    backpressure.Mark // of the message that found the queue empty
	barriers []barrier
	flush    flushState
}

type entry[T Message] struct {
	m         T
	number    uint64 // 0 for an entry that was put ahead of other entries
	bytes     int64
	ask       bool
	inherited bool
}

// New returns a queue that holds.
func New[T Message](cfg Config[T]) *Queue[T] {
	q := &Queue[T]{cfg: cfg}
	q.account = access.System(cfg.System).Account
	if cfg.Gauges == nil {
		q.cfg.Gauges = &Gauges{}
	}
	return q
}

// Len returns how many messages wait, including a message that the target is getting.
func (q *Queue[T]) Len() int { return int(q.length.Load()) }

// OwnLen is Len without the messages of [Queue.Inherit].
func (q *Queue[T]) OwnLen() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.entries) - q.inherited
}

// SetMax changes Config.Max. Messages that wait already stay.
func (q *Queue[T]) SetMax(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.cfg.Max = n
}

// Send passes a message to the target if the queue forwards and is empty, and takes no lock in that case. Otherwise
// Send is [Queue.Push].
func (q *Queue[T]) Send(m T, mayBlock bool) (retry *actor.Latch, err error) {
	if target := q.direct.Load(); target != nil {
		retry, err = (*target)(m, false)
		if err != ErrHold {
			return retry, err
		}
	}
	return q.Pass(m, mayBlock)
}

// Pass is [Queue.Push] that also forwards the message, unless the queue holds or waits for room.
func (q *Queue[T]) Pass(m T, mayBlock bool) (retry *actor.Latch, err error) {
	retry, err = q.Push(m, mayBlock)
	if err == nil {
		q.run(false)
	}
	return retry, err
}

// Push appends a message, and doesn't forward it. If there is no room, a patient sender gets a latch, keeps the message,
// and tries again when the latch opens. Otherwise a message without room is dropped.
func (q *Queue[T]) Push(m T, mayBlock bool) (retry *actor.Latch, err error) {
	retry, reason, fits := q.TryPush(m, mayBlock)
	switch {
	case retry != nil:
		return retry, actor.ErrBackpressure
	case !fits:
		return nil, q.cfg.Drop(m, reason)
	}
	return nil, nil
}

// TryPush is Push that leaves a message without room to the caller.
func (q *Queue[T]) TryPush(m T, mayBlock bool) (retry *actor.Latch, reason actor.DropReason, fits bool) {
	e := q.newEntry(m)
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return nil, q.reason, false
	}
	mayBlock = mayBlock && len(q.entries) > 0
	if mayBlock && (q.flush.paced || q.cfg.BlockThreshold > 0 && len(q.entries) >= q.cfg.BlockThreshold) {
		retry = q.wait()
	}
	if retry != nil {
		return retry, 0, false
	}
	reason = actor.DropBufferFull
	full := q.cfg.Room == nil && !q.hasRoom(e)
	if !full || q.canEvict() {
		reason, fits = q.append(e)
	}
	if fits && full {
		q.discard(q.endOfInherited(), actor.DropBufferFull, &after)
	}
	if !fits && mayBlock {
		retry = q.wait()
	}
	return retry, reason, fits
}

// canEvict reports whether the queue may drop its oldest message that counts towards Max.
func (q *Queue[T]) canEvict() bool {
	return q.cfg.Evict && q.cfg.Max > 0 && q.endOfInherited() < len(q.entries)
}

// append adds an entry at the end, unless there is no room for its bytes.
func (q *Queue[T]) append(e entry[T]) (reason actor.DropReason, fits bool) {
	last := len(q.entries)
	if last == 0 {
		q.since = q.cfg.Stall.Mark()
	}
	e.number = q.arrivals + 1
	q.entries = append(q.entries, e)
	reason, fits = q.reserve(&q.entries[last], last)
	if !fits {
		q.entries = slices.Delete(q.entries, last, last+1)
		return reason, false
	}
	q.arrivals++
	q.count(&q.entries[last], 1)
	return 0, true
}

// wait returns the latch for a patient sender, or nil if the sender shouldn't wait.
func (q *Queue[T]) wait() *actor.Latch {
	if q.target != nil {
		return q.senders.Wait(&q.mu, backpressure.Idle(q.cfg.System.Clock(), flushStallAfter, q.flushProgress))
	}
	return q.senders.Wait(&q.mu, q.cfg.Stall.Timeout(q.since))
}

// newEntry measures a message. That may call code of the program, so the caller doesn't hold the lock.
func (q *Queue[T]) newEntry(m T) entry[T] {
	e := entry[T]{m: m}
	if q.cfg.Room == nil {
		msg, from := m.Parts()
		plain, _ := wire.Untrace(msg)
		e.bytes = q.account.SizeOf(plain)
		_, e.ask = actor.AskDeadline(from)
	}
	return e
}

// hasRoom reports whether Max permits another message.
func (q *Queue[T]) hasRoom(e entry[T]) bool {
	length, reserve := len(q.entries)-q.inherited, q.cfg.Max/4
	if e.ask {
		return length < q.cfg.Max || q.asks < reserve
	}
	return length-min(q.asks, reserve) < q.cfg.Max
}

// reserve counts the bytes of a new entry, or returns why the entry doesn't fit. The entry is the last in q.entries.
func (q *Queue[T]) reserve(e *entry[T], length int) (reason actor.DropReason, fits bool) {
	if q.cfg.Room != nil {
		return q.cfg.Room.Reserve(&e.m, length)
	}
	if e.bytes == 0 {
		return 0, true
	}
	msg, _ := e.m.Parts()
	plain, _ := wire.Untrace(msg)
	switch {
	case q.account.TakeFor(q.bytesOf(e), e.bytes, plain, e.bytes):
	case q.cfg.Admitted || overload.IsOwn(plain, false):
		q.account.Force(q.bytesOf(e), e.bytes)
	default:
		return actor.DropOverBudget, false
	}
	return 0, true
}
