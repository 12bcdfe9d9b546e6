package overload

import (
	"sync"
	"sync/atomic"
	"time"
)

// Memory reports the memory limit and the live heap, and can force a garbage collection. It mirrors
// actor.Memory, which this package can't import.
type Memory interface {
	Limit() int64
	Live() int64
	Collect()
}

// Thresholds for the size of the live heap, in percent of the memory limit.
const (
	// tightPercent is the heap usage from which large queues refuse messages. Only a process with a
	// small memory limit refuses earlier; see exceedsProcess.
	tightPercent   = 67
	crowdedPercent = 75 // heap usage from which idle entities are passivated
	fullPercent    = 85 // heap usage from which all queues share 1/32 of the memory
	shortPercent   = 90 // heap usage beyond which further growth counts as exhaustion
)

// Heap monitors the size of the live heap relative to the memory limit. The live heap is the only
// exact measure of memory use: it includes actors' states and everything that messages refer to,
// and counts shared data once. The zero value has no limit. A Heap is safe for concurrent use.
type Heap struct {
	limit  int64 // memory limit in bytes; 0 if there is none
	memory Memory
	// process gives further access to the garbage collector of a real process. It is nil if the
	// configured [Memory] doesn't implement [ProcessMemory].
	process ProcessMemory
	now     func() time.Time

	exhausted atomic.Bool // whether the live heap has kept growing beyond 90 % of the limit
	rising    atomic.Bool // whether recent garbage collections found the heap growing fast
	// strict is set when memory is so low that every message must be checked against the account.
	// It is read for each queued message.
	strict atomic.Bool
	live   atomic.Int64 // size of the live heap at the last measurement, in bytes
	// shortAt is the heap size from which further growth is measured once the heap has reached
	// shortPercent of the limit. It is 0 while the heap is smaller.
	shortAt atomic.Int64
	_       [64]byte // keeps the frequently written fields below on another cache line

	// low is the smallest estimated size of all queued messages and started entities since the heap
	// was last measured, in bytes. step is how far that estimate may rise above low before the heap
	// is measured again.
	low, step atomic.Int64
	// starts estimates the memory allocated by all entity starts so far, at startBytes per start.
	// Its growth triggers heap measurements.
	starts atomic.Int64

	trend trend

	mu           sync.Mutex // serialises heap measurements and forced collections
	collectAfter time.Time  // earliest time at which Verify may force another collection
	watched      int64      // size of the live heap when Heap.watch last measured it
}

func (h *Heap) init(memory Memory, now func() time.Time) {
	h.limit, h.memory, h.now = max(memory.Limit(), 0), memory, now
	h.process, _ = memory.(ProcessMemory)
	if h.limit > 0 && h.process != nil {
		h.follow()
	}
}

func (h *Heap) level(percent int64) int64 { return h.limit / 100 * percent }

func (h *Heap) record(live int64) {
	h.live.Store(live)
	switch short := h.level(shortPercent); {
	case live < short:
		h.shortAt.Store(0)
	case h.process != nil: // a real heap grew through the threshold, even if the measurement is late
		h.shortAt.Store(short)
	default:
		h.shortAt.CompareAndSwap(0, live)
	}
	shortAt := h.shortAt.Load()
	exhausted := shortAt > 0 && live > shortAt+h.limit/32
	h.exhausted.Store(exhausted)
	h.strict.Store(exhausted || h.rising.Load() && live >= h.level(tightPercent))
}

// latest returns the size of the live heap at the last garbage collection.
func (h *Heap) latest() int64 {
	if h.process == nil {
		h.record(h.memory.Live())
	}
	return h.live.Load()
}

// collect forces a garbage collection, and records the size of the live heap. The caller holds
// h.mu.
func (h *Heap) collect() {
	began := h.now()
	h.memory.Collect()
	if h.process != nil { // the first call may only have acknowledged an earlier collection
		h.memory.Collect()
	}
	h.record(h.memory.Live())
	ended := h.now()
	h.collectAfter = ended.Add(max(time.Second, 10*ended.Sub(began)))
}

// Verify refreshes the measurement of the live heap. Call it before acting on an apparent shortage
// of memory. It reports whether it forced a garbage collection. It does so at most once a second,
// and spends at most a tenth of the time on collections.
func (h *Heap) Verify() (collected bool) {
	if !h.mu.TryLock() { // a measurement is in progress
		return false
	}
	defer h.mu.Unlock()
	if h.now().Before(h.collectAfter) {
		h.latest()
		return false
	}
	h.collect()
	return true
}

// watch measures the live heap if the estimated bytes of queued messages and started entities have
// grown by more than a threshold since the last measurement. The threshold adapts to the heap's
// growth, and the parameter most is its upper bound. b describes the queue that is growing. watch
// may block for a garbage collection.
func (h *Heap) watch(b backlog, most int64) {
	position := b.used + h.starts.Load()
	if position-h.low.Load() <= min(h.step.Load(), most) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	// Check again, because another sender may have measured while this one waited for the lock.
	grown := position - h.low.Load()
	if grown <= min(h.step.Load(), most) {
		return
	}
	before := min(h.live.Load(), h.watched) // another collection may already have recorded the gain
	if h.needsCollection(b) {
		h.collect()
	}
	// Double the distance to the next measurement, unless the heap would use up more than half of
	// its free capacity by then.
	live, factor := h.live.Load(), 2.0
	if live > before {
		free := max((h.level(tightPercent)-live)/2, h.limit/64)
		factor = min(factor, float64(free)/float64(live-before))
	}
	h.watched = live
	h.low.Store(position)
	h.step.Store(int64(factor * float64(grown)))
}

// shrunk records that the total of all queues has fallen to used bytes, so that later growth is
// measured from there.
func (h *Heap) shrunk(used int64) {
	if position := used + h.starts.Load(); position < h.low.Load() {
		h.low.Store(position)
	}
}

// backlog describes a queue that is about to receive a message, for the decision whether to refuse
// the message.
type backlog struct {
	held, used int64 // bytes in this queue and in all queues, including the new message
	heapBefore int64 // smallest size of the live heap since the queue was empty
	// opaque is 0 if the size estimates of this queue's messages are complete. Otherwise it is the
	// total of the bytes in all queues whose messages may refer to more memory than estimated.
	opaque int64
	// mayFlood indicates that neither flow control nor an explicitly configured limit bounds the
	// queue.
	mayFlood bool
}

// partOf returns this queue's share of bytes. The bytes are divided among the queues whose messages
// may be larger than estimated, in proportion to each queue's estimated size.
func (b backlog) partOf(bytes int64) int64 {
	return int64(float64(bytes) * float64(b.held) / float64(b.opaque))
}

// isTooLarge reports whether the queue described by b has exceeded its share of the heap, and must
// refuse messages.
//
// A queue may occupy three times as much memory as is still free below fullPercent. So a single
// queue stops at about two thirds of the memory limit, and each further queue leaves a quarter of
// what was free. A queue is never held responsible for more than the heap has grown during its
// backlog. Above fullPercent, all queues together may still hold 1/32 of the limit.
func (h *Heap) isTooLarge(b backlog) bool {
	live, least := h.live.Load(), h.limit/32
	if h.exceedsProcess(b, live) {
		return true
	}
	if live < h.level(tightPercent) {
		return false
	}
	gained, free := max(live-b.heapBefore, 0), h.level(fullPercent)-live
	if free <= 0 {
		return b.used > least || b.opaque > 0 && gained > least
	}
	footprint := min(b.held, gained)
	if b.opaque > 0 { // attribute unexplained heap growth to the queues of opaque messages
		unexplained := gained - max(b.used-b.opaque, 0)
		footprint = max(footprint, b.partOf(unexplained))
	}
	return footprint > max(3*free, least)
}

// Crowding describes how full the heap is, and how many idle entities should be passivated to free
// memory.
type Crowding struct {
	// Share is the fraction of the idle entities that should be passivated, from 0 to 1. It is 0
	// while the live heap is below 75 % of the memory limit.
	Share float64
	// Level is the size of the live heap as a fraction of the memory limit.
	Level float64
}

// Crowding returns how full the heap was at the last garbage collection. It returns the zero value
// if there is no memory limit.
func (h *Heap) Crowding() Crowding {
	if h.limit == 0 {
		return Crowding{}
	}
	c := Crowding{Level: float64(h.latest()) / float64(h.limit)}
	if c.Level >= crowdedPercent/100.0 {
		c.Share = min(2*(c.Level-tightPercent/100.0), 1)
	}
	return c
}
