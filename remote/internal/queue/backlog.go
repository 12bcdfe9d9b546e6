package queue

import (
	"slices"

	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxChunk   = 64 << 10  // maximum size of a buffer that holds several frames
	chunkFirst = 512       // initial capacity of a backlog's first buffer, in bytes
	chunkKept  = 256 << 10 // bytes of spare buffers that may be kept even without traffic
	// minOwn is the frame size in bytes from which a queue may take ownership of the sender's
	// buffer instead of copying the frame.
	minOwn = 16 << 10
	// highFades sets how fast a queue frees spare buffers after a burst. Each write reduces
	// backlog.high, the size of the largest recent write, by the fraction 1/highFades.
	highFades = 64
)

// backlog is a queue of frames that wait to be written. It consists of chunks of whole
// frames, so it grows without copying. The zero value is empty.
type backlog struct {
	chunks   [][]byte // buffers of queued frames, oldest first; the last may grow
	bytes    int
	askBytes int    // upper bound on the queued bytes of asks and their answers
	messages uint64 // number of queued messages, excluding protocol frames
	// high is the size in bytes of the largest recent write, and decays with each smaller write. It
	// determines how much spare buffer memory the queue keeps.
	high  int
	spare [][]byte // written buffers that are kept for the next burst
	kept  int      // total capacity of the spare buffers, in bytes
}

func (q *backlog) add(frame []byte) {
	c := q.chunkFor(len(frame))
	*c = append(*c, frame...)
	q.count(frame)
}

// own appends frame to the queue. A small frame is copied. For a large frame, the queue may take
// ownership of the buffer instead; owned is then true, and other is a replacement buffer for the
// caller, or nil.
func (q *backlog) own(frame []byte) (other []byte, owned bool) {
	if len(frame) < minOwn || cap(frame) > 2*len(frame) {
		q.add(frame)
		return nil, false
	}
	q.chunks = append(q.chunks, frame)
	q.count(frame)
	return q.find(len(frame)), true
}

// count adds an appended frame to the byte and message counters.
func (q *backlog) count(frame []byte) {
	q.bytes += len(frame)
	if proto.Kind(frame[proto.HeaderSize]) == proto.KindMessage {
		q.messages++
	}
}

// chunkFor returns the buffer to which the next n bytes are to be appended. It starts a new buffer
// if the last one is full.
func (q *backlog) chunkFor(n int) *[]byte {
	first := chunkFirst
	if last := len(q.chunks) - 1; last >= 0 {
		if c := &q.chunks[last]; len(*c)+n <= maxChunk {
			return c
		}
		first = maxChunk // one buffer is already full, so start the next at full size
	}
	b := q.find(n)
	if b == nil {
		b = make([]byte, 0, max(n, first))
	}
	q.chunks = append(q.chunks, b)
	return &q.chunks[len(q.chunks)-1]
}

// take removes all frames, and returns their buffers. flight is the result of the previous call;
// its buffers have been written, and are recycled.
func (q *backlog) take(flight [][]byte) [][]byte {
	q.high = max(q.bytes, q.high-q.high/highFades)
	for _, b := range flight {
		q.written(b)
	}
	clear(flight)
	flight, q.chunks = q.chunks, flight[:0]
	q.bytes, q.askBytes, q.messages = 0, 0, 0
	return flight
}

// written keeps the written buffer b for reuse, and recycles the oldest spare buffers if there are
// too many.
func (q *backlog) written(b []byte) {
	q.spare = append(q.spare, b[:0])
	q.kept += cap(b)
	// Keep a quarter more than the high-water mark, because buffers are rarely filled completely.
	for most := max(q.high+q.high/4, chunkKept); q.kept > most; {
		q.kept -= cap(q.spare[0])
		recycle.Put(q.spare[0])
		q.spare = slices.Delete(q.spare, 0, 1)
	}
}

// find removes and returns the most recently used spare buffer with a capacity of at least n bytes,
// or nil if there is none.
func (q *backlog) find(n int) []byte {
	for i := len(q.spare) - 1; i >= 0; i-- {
		if b := q.spare[i]; cap(b) >= n {
			last := len(q.spare) - 1
			q.spare[i], q.spare[last] = q.spare[last], nil
			q.spare = q.spare[:last]
			q.kept -= cap(b)
			return b
		}
	}
	return nil
}

// each calls f for every queued frame, oldest first. The frames include their length prefixes.
func (q *backlog) each(f func(kind proto.Kind, frame []byte)) {
	for _, c := range q.chunks {
		proto.EachFrame(c, f)
	}
}

// replace replaces every frame by the result of f; nil removes it.
func (q *backlog) replace(f func(kind proto.Kind, frame []byte) []byte) {
	var next backlog
	for _, c := range q.chunks {
		proto.EachFrame(c, func(kind proto.Kind, frame []byte) {
			if b := f(kind, frame); b != nil {
				next.add(b)
			}
		})
		next.written(c)
	}
	next.askBytes = min(q.askBytes, next.bytes)
	*q = next
}
