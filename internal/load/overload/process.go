package overload

import (
	"sync/atomic"
	"weak"
)

// ProcessMemory is the [Memory] of a real process. Its garbage collector runs automatically, so a
// [Heap] rarely has to force a collection.
type ProcessMemory interface {
	Memory
	// InUse returns the live bytes plus the bytes allocated since the last garbage collection.
	InUse() int64
	// AfterCollections calls f after each collection, until f returns false.
	AfterCollections(f func() (again bool))
	// ReserveHeadroom makes the garbage collector run before garbage fills the memory limit. The
	// effect lasts until every call has been matched by ReleaseHeadroom.
	ReserveHeadroom()
	ReleaseHeadroom()
}

// trend tracks whether the live heap is growing quickly, as opposed to merely accumulating garbage.
// The heap can double between two automatic collections, which is too late to stop a flood of
// messages. So during rapid growth, senders also poll the memory in use between collections.
type trend struct {
	// base is the live heap size from which growth is measured. After initialisation, only
	// noteCollection accesses it.
	base int64
	// calm is the number of garbage collections since the heap last grew significantly. Only
	// noteCollection accesses it.
	calm int

	// messages counts the messages queued since the process's memory use was last checked. The
	// field every is the number of messages between two checks.
	messages, every atomic.Int64
	inUse           int64 // bytes in use at the last poll; guarded by Heap.mu
}

const (
	// calmAfter is the number of garbage collections without significant growth after which the
	// heap counts as stable again.
	calmAfter = 3
	// maxPollEvery is the maximum number of messages between two polls of a growing heap. Each poll
	// takes a few microseconds.
	maxPollEvery = 64
)

// follow arranges for the live heap size to be recorded after each garbage collection, until h
// itself is unreachable.
func (h *Heap) follow() {
	h.record(h.memory.Live())
	h.trend.base = h.live.Load()
	// Poll from the start, because the callback can lag by two collections.
	h.rising.Store(h.trend.base < h.limit/3)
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
	// Use a more sensitive threshold where polling is cheap (a small heap) or urgent (a growing or
	// nearly full heap). In between, polling would make the garbage of a healthy process trigger
	// forced collections.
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

// needsCollection reports whether a garbage collection must be forced to find out if backlog b
// still fits into memory. High memory use alone isn't a reason, because a healthy process also lets
// garbage accumulate up to its limit.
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

// poll checks the memory in use once every few calls, and forces a garbage collection if memory may
// be running low. [Account.SizeOf] calls it for each message while the heap is growing quickly.
func (h *Heap) poll() {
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
		t.every.Store(min(2*every+1, maxPollEvery))
	}
	t.inUse = inUse
	if h.mayBeTight(inUse) {
		h.collect()
	}
}
