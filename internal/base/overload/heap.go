package overload

import (
	"sync"
	"sync/atomic"
	"time"
)

// Memory is actor.Memory.
type Memory interface {
	Limit() int64
	Live() int64
	Collect()
}

// The levels of the live heap, in percent of the memory's limit.
const (
	tightPercent   = 67 // a lower level refuses only in a small process; see exceedsProcess
	crowdedPercent = 75 // idle entities give way
	fullPercent    = 85 // the queues leave the rest to the node's other work
	shortPercent   = 90 // further growth exhausts the memory
)

// Heap follows the live heap, which is the only exact measure of memory: it includes the states of actors, and whatever messages
// refer to, and counts shared data once. The zero value has no limit. A Heap is safe for concurrent use.
type Heap struct {
	limit   int64 // of the memory; 0: there is none
	memory  Memory
	process ProcessMemory // nil unless memory is one
	now     func() time.Time

	exhausted atomic.Bool  // the heap has gone on growing beyond shortPercent
	rising    atomic.Bool  // a recent collection of the process has found the heap much larger than before
	strict    atomic.Bool  // each queued message has to visit the account, and reads this field
	live      atomic.Int64 // the latest figure
	shortAt   atomic.Int64 // the figure from which growth beyond shortPercent is measured; 0: the heap is below that level
	_         [64]byte     // the fields below change often

	// The heap is measured again when the counted bytes exceed their low by more than the step.
	low, step atomic.Int64
	starts    atomic.Int64 // the nominal bytes of all entities that have started

	trend trend

	mu           sync.Mutex // held during a measurement
	collectAfter time.Time  // until then, Verify forces no collection
	watched      int64      // the live heap when the step was last set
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
	case h.process != nil: // its heap has grown through that level, however late a collection tells
		h.shortAt.Store(short)
	default:
		h.shortAt.CompareAndSwap(0, live)
	}
	shortAt := h.shortAt.Load()
	exhausted := shortAt > 0 && live > shortAt+h.limit/32
	h.exhausted.Store(exhausted)
	h.strict.Store(exhausted || h.rising.Load() && live >= h.level(tightPercent))
}

// latest returns the figure of the last collection.
func (h *Heap) latest() int64 {
	if h.process == nil {
		h.record(h.memory.Live())
	}
	return h.live.Load()
}

// collect forces a collection. The caller holds the lock.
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

// Verify makes sure that the figure of the heap is recent, before the caller acts on a shortage. It reports whether it has waited for a
// collection, which it does at most once a second, and for a tenth of the time.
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

// watch measures the heap if the counted bytes have grown enough since the last measurement. b is the queue that grows, and most
// bounds the growth. The caller may have to wait for a collection.
func (h *Heap) watch(b backlog, most int64) {
	position := b.used + h.starts.Load()
	if position-h.low.Load() <= min(h.step.Load(), most) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	grown := position - h.low.Load()
	if grown <= min(h.step.Load(), most) {
		return
	}
	before := min(h.live.Load(), h.watched) // another collection may already have recorded the gain
	if h.needsCollection(b) {
		h.collect()
	}
	// The step doubles, unless the heap would then gain more than half of its room.
	live, factor := h.live.Load(), 2.0
	if live > before {
		room := max((h.level(tightPercent)-live)/2, h.limit/64)
		factor = min(factor, float64(room)/float64(live-before))
	}
	h.watched = live
	h.low.Store(position)
	h.step.Store(int64(factor * float64(grown)))
}

// shrunk records that the queues hold fewer bytes.
func (h *Heap) shrunk(used int64) {
	if position := used + h.starts.Load(); position < h.low.Load() {
		h.low.Store(position)
	}
}

// backlog describes a queue that wants to grow.
type backlog struct {
	held, used int64 // the bytes of the queue and of all queues, with the new message
	heapBefore int64 // the least live heap since the queue was empty
	// opaque is 0 if the sizes of the queue's messages are complete. Otherwise it is the bytes of all queues of messages that may refer to
	// more memory than their sizes say.
	opaque int64
	// mayFlood says that neither flow control nor a chosen limit bounds the queue.
	mayFlood bool
}

// partOf returns the queue's part of bytes that all opaque queues share.
func (b backlog) partOf(bytes int64) int64 {
	return int64(float64(bytes) * float64(b.held) / float64(b.opaque))
}

// isTooLarge reports whether a queue has used up its share of the heap, which is three times the room that is left. So a single queue stops
// by about two thirds of the memory, and each further queue leaves a quarter of the rest. A queue is charged with no more than the heap has
// gained during its backlog. When no room is left, all queues together may still hold a thirty-second of the memory.
func (h *Heap) isTooLarge(b backlog) bool {
	live, least := h.live.Load(), h.limit/32
	if h.exceedsProcess(b, live) {
		return true
	}
	if live < h.level(tightPercent) {
		return false
	}
	gained, room := max(live-b.heapBefore, 0), h.level(fullPercent)-live
	if room <= 0 {
		return b.used > least || b.opaque > 0 && gained > least
	}
	footprint := min(b.held, gained)
	if b.opaque > 0 { // these queues share what no size explains
		unexplained := gained - max(b.used-b.opaque, 0)
		footprint = max(footprint, b.partOf(unexplained))
	}
	return footprint > max(3*room, least)
}

// Crowding describes a heap that should shrink.
type Crowding struct {
	// Share is the part of the idle entities that should give way, from 0 to 1. It is 0 unless the heap is crowded.
	Share float64
	// Level is the live heap as a part of the memory's limit.
	Level float64
}

// Crowding returns how crowded the heap was at its last collection.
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
