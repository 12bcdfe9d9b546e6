package forward

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Prepend inserts older ahead of all queued messages, except one that is being passed to the
// target. The node has already accepted these messages, so no limit applies; with a Config.Capacity,
// the caller must have reserved their capacity. Messages that were added with [Queue.Inherit] count
// towards Config.Max after this call.
func (q *Queue[T]) Prepend(older ...T) { q.insert(q.newEntries(older), false) }

// Inherit adds one message of an older backlog that arrives piecemeal. It inserts m after the
// previously inherited messages, and ahead of the queue's other messages. Inherited messages don't
// count towards Config.Max, and aren't evicted.
func (q *Queue[T]) Inherit(m T) { q.insert([]entry[T]{q.newEntry(m)}, true) }

// InheritUncounted is like [Queue.Inherit], but doesn't charge m to the node's memory budget for
// mailboxes. The caller must limit the size of such messages itself.
func (q *Queue[T]) InheritUncounted(m T) {
	e := q.newEntry(m)
	e.bytes = 0
	q.insert([]entry[T]{e}, true)
}

func (q *Queue[T]) newEntries(messages []T) []entry[T] {
	entries := make([]entry[T], len(messages))
	for i, m := range messages {
		entries[i] = q.newEntry(m)
	}
	return entries
}

func (q *Queue[T]) insert(older []entry[T], inherited bool) {
	for i := range older {
		older[i].inherited = inherited
	}
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	at := q.endOfInherited()
	if !inherited {
		q.ownInherited(at)
		at = q.firstMovable()
	}
	q.entries = slices.Insert(q.entries, at, older...)
	for i := range older {
		q.account.Force(q.bytesOf(&older[i]), older[i].bytes)
		q.count(&older[i], 1)
	}
	if q.closed {
		q.discardAll(&after)
	}
}

// ownInherited turns the messages in q.entries[:end] that [Queue.Inherit] has taken over from an
// older backlog into ordinary entries, which count towards the length limit Config.Max.
func (q *Queue[T]) ownInherited(end int) {
	for i := range end {
		q.count(&q.entries[i], -1)
		q.entries[i].inherited = false
		q.count(&q.entries[i], 1)
	}
}

// firstMovable returns the index of the first entry that may be moved or removed: 1 while a flush
// is passing entry 0 to the target, and otherwise 0.
func (q *Queue[T]) firstMovable() int {
	if q.flush.running {
		return 1
	}
	return 0
}

// endOfInherited returns the index just after the entries added by [Queue.Inherit]. At most one
// other entry precedes them: the one that was being passed to the target when they were inserted.
func (q *Queue[T]) endOfInherited() int {
	if (q.inherited > 0 || q.flush.running) && !q.entries[0].inherited {
		return q.inherited + 1
	}
	return q.inherited
}

// First returns the message at the front of the queue, or false if the queue is empty.
func (q *Queue[T]) First() (m T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 {
		return m, false
	}
	return q.entries[0].m, true
}

// Messages returns a copy of the waiting messages, in order.
func (q *Queue[T]) Messages() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	var all []T
	for _, e := range q.entries {
		all = append(all, e.m)
	}
	return all
}

// Remove removes and returns the messages for which match returns true, except one that is being
// passed to the target. match is called in queue order with the queue's lock held; nil matches all
// messages. With a Config.Capacity, the caller becomes responsible for releasing the capacity of the
// removed messages.
func (q *Queue[T]) Remove(match func(T) bool) (removed []T) {
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	kept := q.firstMovable()
	for _, e := range q.entries[kept:] {
		if match != nil && !match(e.m) {
			q.entries[kept] = e
			kept++
			continue
		}
		removed = append(removed, e.m)
		q.count(&e, -1)
		q.account.Release(q.bytesOf(&e), e.bytes)
	}
	clear(q.entries[kept:])
	q.entries = q.entries[:kept]
	if len(removed) > 0 {
		q.shrunk(&after)
		q.wake(&after)
	}
	return removed
}

// Close drops the waiting messages and all later messages, with a reason.
func (q *Queue[T]) Close(reason actor.DropReason) {
	var after effects[T]
	defer q.carryOut(&after)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed, q.reason = true, reason
	q.hold(&after)
	q.discardAll(&after)
	q.wake(&after)
}

func (q *Queue[T]) discardAll(after *effects[T]) {
	for first := q.firstMovable(); len(q.entries) > first; {
		q.discard(first, q.reason, after)
	}
}

// discard removes an entry, whose message becomes a dead letter.
func (q *Queue[T]) discard(i int, reason actor.DropReason, after *effects[T]) {
	after.drops = append(after.drops, drop[T]{q.entries[i].m, reason})
	q.removeAt(i, after)
}

// removeAt removes entry i and releases its capacity. It shifts whichever side of the slice is
// shorter, because an evicted entry may follow a long inherited backlog.
func (q *Queue[T]) removeAt(i int, after *effects[T]) {
	e := &q.entries[i]
	if q.cfg.Capacity != nil {
		q.cfg.Capacity.Release(&e.m)
	}
	q.account.Release(q.bytesOf(e), e.bytes)
	q.count(e, -1)
	if i > len(q.entries)/2 {
		q.entries = slices.Delete(q.entries, i, i+1)
	} else {
		copy(q.entries[1:i+1], q.entries[:i])
		q.entries[0] = entry[T]{}
		q.entries = q.entries[1:]
	}
	q.shrunk(after)
}

// shrunk must be called after entries are removed. It adds to after the latches that were waiting
// for those entries to leave the queue; see [Queue.Barrier]. If the queue is empty, it also resets
// the queue's state.
func (q *Queue[T]) shrunk(after *effects[T]) {
	q.passBarriers(after)
	if len(q.entries) > 0 {
		return
	}
	q.entries = nil
	q.setPaced(false)
	q.publish()
	if q.cfg.Capacity != nil {
		q.cfg.Capacity.Emptied()
	}
}

// count updates the queue's length, counters and statistics after e was added (sign is 1) or
// removed (sign is -1). It also updates whether senders may bypass the queue.
func (q *Queue[T]) count(e *entry[T], sign int) {
	switch {
	case e.inherited:
		q.inherited += sign
	case e.ask:
		q.asks += sign
	}
	q.length.Add(int64(sign))
	q.cfg.Gauges.Queued.Add(int64(sign))
	q.publish()
}

func (q *Queue[T]) bytesOf(e *entry[T]) *overload.Queue {
	if e.ask {
		return &q.askBytes
	}
	return &q.tellBytes
}

// publish updates q.direct, the lock-free fast path by which senders call the target directly while
// the queue is forwarding and empty.
func (q *Queue[T]) publish() {
	direct := q.target
	if len(q.entries) > 0 {
		direct = nil
	}
	if q.direct.Load() != direct {
		q.direct.Store(direct)
	}
}

// wake lets the waiting senders try again.
func (q *Queue[T]) wake(after *effects[T]) {
	if gate := q.senders.Release(); gate != nil {
		after.latches = append(after.latches, gate)
	}
}

// effects collects the actions that a queue operation must postpone until it has released the lock.
type effects[T Message] struct {
	drops        []drop[T]
	latches      []*actor.Latch
	pause        uint64       // id of the interrupted flush to resume later; 0 if none
	freeCapacity *actor.Latch // latch to wait for before resuming the flush; may be nil
}

type drop[T Message] struct {
	m      T
	reason actor.DropReason
}

func (q *Queue[T]) carryOut(after *effects[T]) {
	if after.pause != 0 {
		q.resumeAfter(after.freeCapacity, after.pause)
	}
	for _, d := range after.drops {
		_ = q.cfg.Drop(d.m, d.reason) // the sender's call has returned, so nobody wants the error
	}
	OpenLatches(after.latches...)
}
