package overload

// This file handles floods, which are backlogs that occupy a large part of the memory. Messages are
// refused when the live heap reaches about two thirds of the memory limit. But Go's collector would
// let garbage fill the rest, and its limit covers neither the executable nor the kernel's buffers.
// So during a flood the process reserves headroom by lowering the collector's limit. That costs
// processor time, but loses no messages.

// processBytes is the memory that a node needs in addition to queued messages: for its executable,
// the rest of its heap, and garbage. It matters only for memory limits below 192 MiB, because above
// that tightPercent leaves more free.
const processBytes = 64 << 20

// exceedsProcess reports whether the queued messages in b leave too little memory for the rest of
// the process. live is the current size of the heap.
//
// The backlog's size is the smaller of two estimates: the sum of its message sizes, and the heap's
// growth since the backlog began. It is too large if it leaves less than processBytes of the memory
// limit, and also takes more than two fifths of that limit.
func (h *Heap) exceedsProcess(b backlog, live int64) bool {
	if h.process == nil || !b.mayFlood {
		return false
	}
	return min(b.held, live-b.heapBefore) > max(h.limit-processBytes, h.limit/5*2)
}

// A backlog counts as a flood once it occupies a sixteenth of the memory limit, and until it falls
// below half of that. The gap keeps a backlog near the threshold from changing the runtime's limit
// with every message.
const floodBeginDivisor, floodEndDivisor = 16, 32

// footprintOf estimates the memory that the messages waiting in q occupy. held is the sum of their
// sizes, and heapBefore is the size of the heap before they piled up. Messages may point to memory
// that held omits, so the result is the larger of held and the heap's growth.
//
// If an earlier flood of messages to q left the heap larger than heapBefore, growth is measured
// from that larger size. The receiver may have kept the earlier messages' data, which isn't part of
// this backlog.
func (h *Heap) footprintOf(q *Queue, held, heapBefore int64) int64 {
	live, afterFlood := h.live.Load(), q.heapAfterFlood.Load()
	if live < afterFlood {
		q.heapAfterFlood.CompareAndSwap(afterFlood, live)
	}
	return max(held, live-max(heapBefore, afterFlood))
}

// noteFlood lowers the runtime's memory limit (see ReserveHeadroom) if the backlog b of the growing
// queue q has reached a sixteenth of the memory.
func (h *Heap) noteFlood(q *Queue, b backlog) {
	footprint := h.footprintOf(q, b.held, b.heapBefore)
	if h.process == nil || footprint < h.limit/floodBeginDivisor {
		return
	}
	// The heap doesn't show when the backlog shrinks: the next collection may be far off, and the
	// consumer may keep the data. So the threshold is converted into the bytes that the queue counts.
	endsBelow := max(int64(float64(b.held)/float64(footprint)*float64(h.limit/floodEndDivisor)), 1)
	if current := q.floodEndsBelow.Load(); current != 0 {
		if endsBelow > current {
			q.floodEndsBelow.CompareAndSwap(current, endsBelow)
		}
		return
	}
	h.process.ReserveHeadroom()
	if !q.floodEndsBelow.CompareAndSwap(0, endsBelow) { // another sender was faster
		h.process.ReleaseHeadroom()
	}
	if q.held.Load() == 0 { // the queue has drained meanwhile, so no later Release would end the flood
		h.endFloodIfSmall(q, b.used)
	}
}

// endFloodIfSmall undoes q's lowering of the runtime's memory limit if q's backlog has become
// small. used is the number of bytes in all queues.
func (h *Heap) endFloodIfSmall(q *Queue, used int64) {
	held := q.held.Load()
	footprint := h.footprintOf(q, held, q.heapBefore.Load())
	if q.opaque.Load() == 0 {
		// The size estimates are complete, so heap growth beyond them isn't caused by queued
		// messages. The other queues count, because a flood may be spread over many small
		// mailboxes.
		footprint = min(footprint, max(held, used))
	}
	isSmall := held < q.floodEndsBelow.Load() || footprint < h.limit/floodEndDivisor
	if !isSmall || q.floodEndsBelow.Swap(0) == 0 {
		return
	}
	if held > 0 {
		q.heapAfterFlood.Store(h.live.Load())
	}
	h.process.ReleaseHeadroom()
}
