package forward

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/wire"
)

// Queue buffers messages and forwards them in order to one [Target]. It is safe for concurrent use.
type Queue[T Message] struct {
	cfg     Config[T]
	account *overload.Account

	// direct is the target that senders may call without the lock. It is non-nil only while the
	// queue is forwarding and empty.
	direct atomic.Pointer[Target[T]]
	length atomic.Int64
	// moved is the queue's progress counter. It and waitsForCapacity are atomic because the timer of
	// blocked senders reads them without the lock.
	moved            atomic.Uint64
	waitsForCapacity atomic.Bool

	mu      sync.Mutex
	target  *Target[T] // receiver of forwarded messages; nil while not forwarding
	closed  bool
	reason  actor.DropReason // reason with which a closed queue drops messages
	entries []entry[T]
	// inherited is the number of queued messages that [Queue.Inherit] has taken over from an older
	// backlog. They don't count towards the length limit, Config.Max.
	inherited int
	// asks is the number of queued asks, excluding those that [Queue.Inherit] has taken over from
	// an older backlog.
	asks     int
	arrivals uint64 // sequence number of the most recently appended entry
	// tellBytes and askBytes track the memory of the queued tells and asks. They are separate so
	// that tells can't crowd out asks.
	tellBytes, askBytes overload.Queue

	senders Waiters
	// since is the number of times that blocked senders had timed out, as counted by Config.Stall,
	// when this queue last became non-empty. It shows whether the latest timeout happened before or
	// after the queue began to fill.
	since    StallMark
	barriers []barrier
	flush    flushState
}

type entry[T Message] struct {
	m T
	// number is the message's position in the order of arrival. It is 0 if Prepend or Inherit
	// inserted the message ahead of the others.
	number    uint64
	bytes     int64
	ask       bool
	inherited bool
}

// New returns an empty queue, which keeps its messages until [Queue.Open] is called.
func New[T Message](cfg Config[T]) *Queue[T] {
	q := &Queue[T]{cfg: cfg}
	q.account = access.System(cfg.System).Account
	if cfg.Gauges == nil {
		q.cfg.Gauges = &Gauges{}
	}
	return q
}

// Len returns the number of queued messages, including one that is being passed to the target.
func (q *Queue[T]) Len() int { return int(q.length.Load()) }

// OwnLen returns the number of queued messages, excluding those that [Queue.Inherit] has taken over
// from an older backlog.
func (q *Queue[T]) OwnLen() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.entries) - q.inherited
}

// TellLen returns the number of queued messages that count towards Config.Max when a tell arrives.
// Unlike [Queue.OwnLen], it excludes the asks that fit into their reserve.
func (q *Queue[T]) TellLen() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tellLen()
}

func (q *Queue[T]) tellLen() int { return len(q.entries) - q.inherited - min(q.asks, q.askReserve()) }

// askReserve returns the number of asks that the queue accepts beyond Config.Max.
func (q *Queue[T]) askReserve() int { return q.cfg.Max / 4 }

// SetMax sets Config.Max to n. Messages that are already queued are kept.
func (q *Queue[T]) SetMax(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.cfg.Max = n
}

// Send passes m straight to the target, without locking, if the queue is forwarding and empty.
// Otherwise it behaves like [Queue.Pass].
func (q *Queue[T]) Send(m T, mayBlock bool) (retry *actor.Latch, err error) {
	if target := q.direct.Load(); target != nil {
		retry, err = (*target)(m, false)
		if err != ErrHold {
			return retry, err
		}
	}
	return q.Pass(m, mayBlock)
}

// Pass appends m like [Queue.Push], and then forwards the queued messages to the target. It
// forwards nothing while the queue has no target, as after [Queue.Hold], or is waiting for free
// capacity on a connection.
func (q *Queue[T]) Pass(m T, mayBlock bool) (retry *actor.Latch, err error) {
	retry, err = q.Push(m, mayBlock)
	if err == nil {
		q.run(false)
	}
	return retry, err
}

// Push appends m to the queue without forwarding it.
//
// If mayBlock is set, Push may instead return a latch and actor.ErrBackpressure. The caller then
// keeps m, and tries again when the latch opens. This happens if the queue is full, has reached
// Config.BlockThreshold, or is waiting for a full connection.
//
// If mayBlock is false, or the queue has stopped making progress, Push drops a message that doesn't
// fit.
//
// With Config.Evict, a queue that has reached Config.Max drops its oldest message to make space for
// m.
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

// TryPush is like [Queue.Push], but never drops m. fits reports whether m was queued. If it wasn't,
// either retry is a latch to wait for, or reason explains the refusal.
func (q *Queue[T]) TryPush(m T, mayBlock bool) (retry *actor.Latch, reason actor.DropReason, fits bool) {
	e := q.newEntry(m)
	var after effects[T]
	// Deferred first, so that it runs after the lock is released.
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
	full := q.cfg.Capacity == nil && !q.hasCapacity(e)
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

// append adds e at the end of the queue. If the memory budget or Config.Capacity refuses e, it returns
// the reason and false.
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

// wait returns the latch on which a sender should block, or nil if the sender shouldn't wait. The
// caller must hold q.mu.
func (q *Queue[T]) wait() *actor.Latch {
	if q.target != nil {
		return q.senders.Wait(&q.mu, AfterIdle(q.cfg.System.Clock(), flushStallAfter, q.flushProgress))
	}
	return q.senders.Wait(&q.mu, q.cfg.Stall.Timeout(q.since))
}

// newEntry returns a queue entry for m, with its size. Measuring the size may call user code, so
// the caller must not hold q.mu.
func (q *Queue[T]) newEntry(m T) entry[T] {
	e := entry[T]{m: m}
	if q.cfg.Capacity == nil {
		msg, from := m.Parts()
		plain, _ := wire.Untrace(msg)
		e.bytes = q.account.SizeOf(plain)
		_, e.ask = actor.AskDeadline(from)
	}
	return e
}

// hasCapacity reports whether e fits within the queue's length limit, Config.Max. Asks may also use
// a reserve of a quarter of that limit.
func (q *Queue[T]) hasCapacity(e entry[T]) bool {
	if e.ask {
		return len(q.entries)-q.inherited < q.cfg.Max || q.asks < q.askReserve()
	}
	return q.tellLen() < q.cfg.Max
}

// reserve charges e, the last entry in q.entries, to the memory budget or to Config.Capacity. length is
// the number of entries ahead of e. If e doesn't fit, reserve returns the reason and false.
func (q *Queue[T]) reserve(e *entry[T], length int) (reason actor.DropReason, fits bool) {
	if q.cfg.Capacity != nil {
		return q.cfg.Capacity.Reserve(&e.m, length)
	}
	if e.bytes == 0 {
		return 0, true
	}
	msg, _ := e.m.Parts()
	plain, _ := wire.Untrace(msg)
	switch {
	case q.account.TakeFor(q.bytesOf(e), e.bytes, plain, e.bytes):
	case q.cfg.Accepted || overload.IsOwn(plain, false):
		q.account.Force(q.bytesOf(e), e.bytes)
	default:
		return actor.DropOverBudget, false
	}
	return 0, true
}
