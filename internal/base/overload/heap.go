package overload

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// Memory is actor.Memory.
type Memory interface {
	Limit() int64
	Live() int64
	Collect()
}

// heap corrects the estimates of an [Account] by the live heap, which is exact. It is safe for concurrent use.
//
// An estimate is too high if messages share their strings or slices. So while such messages wait, the account refuses nothing
// as long as two thirds of the memory are free, or the heap hardly grows with the backlog.
// An estimate is too low if messages refer to their contents through pointers, maps
// or the elements of slices. So a queue of such messages stops growing when the heap has grown with the queue and is nearly full.
type heap struct {
	memory Memory
	limit  int64 // of the memory; 0: there is none, and the heap corrects nothing
	lifts  bool  // a free heap lifts the account's limit; false if the program has chosen that limit

	inDoubt atomic.Bool // the account may count shared memory several times

	first   atomic.Int64 // the live heap at the backlog's first collection; 0: no collection yet
	granted atomic.Int64 // the bytes that the account counts only because the heap had room

	mu      sync.Mutex
	ceiling int64 // the account may count so many bytes before the heap is collected again; 0: no collection yet
}

// isFree reports whether the heap has room for a message that has no room by the estimates. With that message, the account
// would count used bytes. The caller may have to wait for a garbage collection.
func (h *heap) isFree(used int64) bool {
	if !h.inDoubt.Load() || h.room() == 0 {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if used <= h.ceiling {
		return true
	}
	// The first call may only acknowledge a collection that the runtime ran before the backlog grew.
	h.memory.Collect()
	h.memory.Collect()
	h.first.CompareAndSwap(0, max(h.memory.Live(), 1))
	room := h.room()
	if room == 0 {
		return false
	}
	// What the account counts beyond the live heap is certainly shared. Allowing as much again keeps the collections few.
	h.ceiling = used + max(room, used-h.memory.Live())
	return true
}

// room returns how many bytes the heap may still gain, or 0 if that is too little to be worth another collection. The heap may
// take a third of the memory, or an eighth more than at the first collection, but never more than nine tenths.
func (h *heap) room() int64 {
	live := h.memory.Live()
	mark := max(h.limit/3, cmp.Or(h.first.Load(), live)+h.limit/8)
	room := min(mark, h.limit-h.limit/10) - live
	if room < h.limit/16 {
		return 0
	}
	return room
}

// settle forgets a backlog that has drained.
func (h *heap) settle() {
	if !h.mu.TryLock() { // a consumer doesn't wait for a collection
		return
	}
	defer h.mu.Unlock()
	h.inDoubt.Store(false)
	h.first.Store(0)
	h.granted.Store(0)
	h.ceiling = 0
}

// isFilledBy reports whether four fifths of the memory are in use, and the heap has gained an eighth of the memory since the queue's
// backlog began. An eighth is what one queue may hold by default.
func (h *heap) isFilledBy(q *Queue) bool {
	live := h.memory.Live()
	before := q.heapBefore.Load()
	if before == 0 || live < before {
		q.heapBefore.Store(max(live, 1))
		return false
	}
	return live > h.limit-h.limit/5 && live-before > h.limit/8
}
