package remote

import (
	"sync"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	// maxScratch is the capacity of the largest buffer that stays in an unused scratchBuffer.
	maxScratch = 2 * proto.FrameMaxDefault
	// expectedFrom is the size of a frame from which the next message of its type is expected to be
	// as large.
	expectedFrom = 64 << 10
)

// scratchBuffer is a pooled buffer in which one message is encoded. Messages aren't encoded
// directly into a send queue, because encoders are user code and must not run under the queue's
// lock.
type scratchBuffer struct {
	buf, packed []byte
	bodyAt      int // offset of the message's body in buf
	sampling    sampling
}

// encodedSize is the size of a frame before compression, and the type of its message.
type encodedSize struct {
	typ  *codec.Type
	size int
}

func (n *node) scratch() *scratchBuffer {
	if s, ok := n.buffers.Get().(*scratchBuffer); ok {
		return s
	}
	return &scratchBuffer{}
}

func (n *node) release(s *scratchBuffer) {
	if cap(s.buf) > maxScratch {
		recycle.Put(s.buf)
		s.buf = nil
	}
	if cap(s.packed) > maxScratch {
		recycle.Put(s.packed)
		s.packed = nil
	}
	n.buffers.Put(s)
}

// reserve gives s.buf a capacity of at least size bytes. It may discard the buffer's content.
func (s *scratchBuffer) reserve(size int) {
	if cap(s.buf) < size {
		recycle.Put(s.buf)
		s.buf = recycle.Get(size)
	}
}

// trim moves the frame in s.buf to a smaller buffer if it fills less than half of its own. A send
// queue only counts the lengths of its frames, so it must not hold much more than that.
func (s *scratchBuffer) trim() {
	if wide := s.buf; cap(wide) > 2*len(wide) {
		s.buf = append(recycle.Get(len(wide)), wide...)
		recycle.Put(wide)
	}
}

// overlap implements proto.Overlap. On a busy node, the new goroutine may not get a processor for a
// while, so the caller runs second itself if that hasn't begun when first returns.
func overlap(first, second func()) {
	second = sync.OnceFunc(second)
	go second()
	first()
	second()
}
