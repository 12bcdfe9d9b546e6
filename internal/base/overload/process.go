package overload

import (
	"sync/atomic"
	"weak"
)

// ProcessMemory is a [Memory] whose garbage collector runs by itself, so that a [Heap] rarely has to force a collection.
type ProcessMemory interface {
	Memory
	// InUse returns Live plus all that was allocated since the last collection.
	InUse() int64
	// AfterCollections calls f after each collection, until f returns false.
	AfterCollections(f func() (again bool))
	// ReserveHeadroom keeps garbage from filling the limit, until each call has had its ReleaseHeadroom.
	ReserveHeadroom()
	ReleaseHeadroom()
}

// trend tells a heap that rises from a heap that only has garbage. The collector's own schedule is too coarse for a flood: the heap doubles
// between two collections. So while the heap rises, senders look at it between collections.
type trend struct {
	base int64 // the figure from which a rise is measured; belongs to the calls after collections
	calm int   // collections since the last rise; belongs to the same calls

	messages, every atomic.Int64 // a sender looks after every so many messages
	inUse           int64        // at the last look; guarded by the heap's lock
}

const (
	// calmAfter is how many collections without a rise end the rise.
	calmAfter = 3
	// maxLookEvery bounds the messages between two looks, each of which takes some microseconds.
	maxLookEvery = 64
)

// follow records each collection of the process, for as long as the heap is in use.
func (h *Heap) follow() {
	h.record(h.memory.Live())
	h.trend.base = h.live.Load()
	h.rising.Store(h.trend.base < h.limit/3) // the news of a collection may come two collections late
	self := weak.Make(h)
	h.process.AfterCollections(func() bool {
		h := self.Value()
		if h != nil {
			h.noteCollection(h.memory.Live())
		}
		return h != nil
	})
}

func (h *Heap) noteCollection(live int64) {
	t, rise := &h.trend, h.limit/16
	// A needless look costs little while the heap is small. In the middle, the garbage of a healthy process would force collections.
	if h.rising.Load() || live < h.limit/3 || live >= h.level(crowdedPercent) {
		rise = h.limit / 64
	}
	t.calm++
	switch {
	case live-t.base > rise:
		t.base, t.calm = live, 0
		h.rising.Store(true)
	case t.calm >= calmAfter || live < t.base-rise:
		t.base = live
		h.rising.Store(false)
	}
	h.record(live)
}

// needsCollection reports whether only a forced collection can tell how much room the heap has. A process that is in no trouble also lets
// garbage pile up to its limit, so a large heap alone is no reason.
func (h *Heap) needsCollection(b backlog) bool {
	if h.process == nil {
		return true
	}
	if b.used < h.limit/16 && !h.rising.Load() {
		return false
	}
	inUse := h.process.InUse()
	return h.mayBeTight(inUse) || inUse > h.live.Load()+h.limit/32 && h.exceedsProcess(b, inUse)
}

func (h *Heap) mayBeTight(inUse int64) bool {
	return inUse > max(h.level(tightPercent), h.live.Load()+h.limit/32)
}

// look is called for each message of unknown size while the heap rises. It may wait for a collection.
func (h *Heap) look() {
	t := &h.trend
	if t.messages.Add(1) < t.every.Load() {
		return
	}
	t.messages.Store(0)
	h.mu.Lock()
	defer h.mu.Unlock()
	inUse, every := h.process.InUse(), t.every.Load()
	if gained := inUse - t.inUse; gained < 0 || gained > h.limit/128 {
		t.every.Store(every / 2)
	} else {
		t.every.Store(min(2*every+1, maxLookEvery))
	}
	t.inUse = inUse
	if h.mayBeTight(inUse) {
		h.collect()
	}
}
