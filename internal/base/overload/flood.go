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

// noteFlood reserves headroom once a queue holds a sixteenth of the memory, or the heap has gained as much during the queue's backlog.
func (h *Heap) noteFlood(q *Queue, b backlog) {
	gained := h.live.Load() - b.heapBefore
	if h.process == nil || max(b.held, gained) < h.limit/16 || q.flooded.Load() {
		return
	}
	h.process.ReserveHeadroom()
	if q.flooded.Swap(true) { // another sender was faster
		h.process.ReleaseHeadroom()
	}
	if q.held.Load() == 0 { // no release may follow
		h.endFlood(q)
	}
}

// endFlood releases the headroom of a queue that is empty.
func (h *Heap) endFlood(q *Queue) {
	if q.flooded.Load() && q.flooded.Swap(false) {
		h.process.ReleaseHeadroom()
	}
}
