package queue

import (
	"slices"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxChunk   = 64 << 10  // bytes of a chunk of several frames
	chunkFirst = 512       // room in the first one
	chunkKept  = 256 << 10 // bytes of written chunks that are always kept for reuse
	minOwn     = 16 << 10  // a frame of this length or more isn't copied: its buffer becomes a chunk
	highFades  = 64        // each write lowers the high-water mark by 1/highFades
)

// backlog is a queue of frames that wait to be written. It consists of chunks of whole
// frames, so it grows without copying. The zero value is empty.
type backlog struct {
	chunks   [][]byte // oldest first; the last may grow
	bytes    int
	askBytes int      // among bytes, at most
	messages uint64   // among the frames
	high     int      // high-water mark of the bytes taken at once; it fades
	spare    [][]byte // written chunks, for reuse: a burst finds the buffers of the last one
	kept     int      // bytes of spare
}

func (q *backlog) add(frame []byte) {
	c := q.room(len(frame))
	*c = append(*c, frame...)
	q.count(frame)
}

// own appends a frame, and keeps its buffer if that saves copying a lot. Then it returns
// another buffer, which may be nil.
func (q *backlog) own(frame []byte) (other []byte, owned bool) {
	if len(frame) < minOwn || cap(frame) > 2*len(frame) {
		q.add(frame)
		return nil, false
	}
	q.chunks = append(q.chunks, frame)
	q.count(frame)
	return q.find(len(frame)), true
}

// count notes a frame that was appended.
func (q *backlog) count(frame []byte) {
	q.bytes += len(frame)
	if proto.Kind(frame[proto.HeaderSize]) == proto.KindMessage {
		q.messages++
	}
}

// room returns the chunk to which n bytes are appended next.
func (q *backlog) room(n int) *[]byte {
	first := chunkFirst
	if last := len(q.chunks) - 1; last >= 0 {
		if c := &q.chunks[last]; len(*c)+n <= maxChunk {
			return c
		}
		first = maxChunk // there is a lot to send
	}
	b := q.find(n)
	if b == nil {
		b = make([]byte, 0, max(n, first))
	}
	q.chunks = append(q.chunks, b)
	return &q.chunks[len(q.chunks)-1]
}

// take removes all frames and returns their chunks. The chunks of the previous call,
// flight, have been written and become spare.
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

// written adds a buffer to the spare ones, and drops the oldest if there are too many.
func (q *backlog) written(b []byte) {
	q.spare = append(q.spare, b[:0])
	q.kept += cap(b)
	for most := max(q.high+q.high/4, chunkKept); q.kept > most; { // buffers have some room left
		q.kept -= cap(q.spare[0])
		q.spare = slices.Delete(q.spare, 0, 1)
	}
}

// find takes the most recently used spare buffer of at least n bytes; nil if there is
// none.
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

// each calls f for every frame, oldest first, each with its length.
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
