package overload

// Go's collector lets a heap grow to twice its live size, up to the limit, and that limit covers neither the executable nor the
// kernel's buffers. So a process stops a flood long before its live heap is tight.

const (
	// outsideBytes is the allowance for memory that Go's runtime doesn't count.
	outsideBytes = 32 << 20
	// unseenPerByte bounds the memory that each counted byte of a flood is charged with. It protects a short backlog beside growing states.
	unseenPerByte = 256
)

// floodLevel returns the live heap that leaves room for as much garbage, and for the memory outside the runtime.
func (h *Heap) floodLevel() int64 {
	outside := min(max(outsideBytes, h.limit/8), h.limit/3)
	return (h.limit - outside) / 2
}

// isFlood reports whether a queue has to stop at a live heap. From the flood level on, a queue may hold what all queues leave of a quarter of
// the memory, and at least a thirty-second. So a single queue always gets an eighth. Bytes that no size explains may belong to states, and
// count half.
func (h *Heap) isFlood(b backlog, live int64) bool {
	if h.process == nil || !b.mayFlood || live < h.floodLevel() {
		return false
	}
	gained := max(live-b.heapBefore, 0)
	own, all := min(b.held, gained), min(b.used, gained)
	if b.opaque > 0 {
		unseen := min(gained-all, min(b.opaque, gained)*unseenPerByte) / 2
		own += b.partOf(unseen)
		all += unseen
	}
	return own > max(h.limit/4-all, h.limit/32)
}
