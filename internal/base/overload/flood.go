package overload

// A flood is refused when the live heap is tight. Go's collector would let garbage fill the rest of the limit, which covers neither the
// executable nor the kernel's buffers. So a process keeps headroom during a flood. That costs processor time, and never a message.

// processBytes is what a node needs beside a backlog: its executable, its own heap, and room for garbage. Above a limit of 192 MiB, a tight
// heap leaves more.
const processBytes = 64 << 20

// exceedsProcess reports whether the sizes of a queue's own messages leave the process too little, and the live heap confirms those sizes.
// Two fifths of the memory always fit.
func (h *Heap) exceedsProcess(b backlog, live int64) bool {
	if h.process == nil || !b.mayFlood {
		return false
	}
	return min(b.held, live-b.heapBefore) > max(h.limit-processBytes, h.limit/5*2)
}

// A flood begins when a backlog takes a sixteenth of the memory, and ends below half of that. The gap
// keeps a backlog near the threshold from changing the runtime's limit with every message.
const floodBeginDivisor, floodEndDivisor = 16, 32

// footprintOf estimates the memory of a backlog of held bytes. Messages may refer to more than their
// sizes show, so the growth of the heap counts too. Growth during an earlier flood doesn't count,
// because the consumer may have kept that data.
func (h *Heap) footprintOf(q *Queue, held, heapBefore int64) int64 {
	live, afterFlood := h.live.Load(), q.heapAfterFlood.Load()
	if live < afterFlood {
		q.heapAfterFlood.CompareAndSwap(afterFlood, live)
	}
	return max(held, live-max(heapBefore, afterFlood))
}

// noteFlood reserves headroom once the backlog of a growing queue is large.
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
	if q.held.Load() == 0 { // no release may follow
		h.endFloodIfSmall(q, b.used)
	}
}

// endFloodIfSmall releases the headroom of a queue whose backlog has become small. used is the bytes
// of all queues.
func (h *Heap) endFloodIfSmall(q *Queue, used int64) {
	held := q.held.Load()
	footprint := h.footprintOf(q, held, q.heapBefore.Load())
	if q.opaque.Load() == 0 {
		// The sizes are complete, so further growth of the heap is no backlog. The other queues count,
		// because a flood may be spread over many small mailboxes.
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
