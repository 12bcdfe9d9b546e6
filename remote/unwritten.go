package remote

import (
	"sync"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// maxWrite is the approximate number of bytes passed to the transport at once. It is small, because
// each request of the transport for more bytes shows that a slow peer is still reading.
const maxWrite = 128 << 10

// unwritten holds the frames that an outbound connection has removed from its send queue, but
// hasn't passed to the transport yet.
type unwritten struct {
	mu     sync.Mutex
	chunks [][]byte // buffers to write, each consisting of whole frames
	at     int      // bytes of the first chunk already passed to the transport

	// pieces is the reusable list of buffers that is passed to the transport for one write. The
	// transport may modify the list.
	pieces [][]byte
}

// next returns roughly maxWrite bytes at most for the transport to write, and their total size. If
// u is empty, it first calls take to refill u. Calls of next must not overlap.
func (u *unwritten) next(take func() [][]byte) (pieces [][]byte, size int) {
	u.mu.Lock()
	if len(u.chunks) == 0 {
		u.mu.Unlock()
		chunks := take() // without the lock, because take wakes blocked senders
		u.mu.Lock()
		u.chunks = chunks
	}
	clear(u.pieces)
	for u.pieces = u.pieces[:0]; len(u.chunks) > 0 && size < maxWrite; {
		piece := u.chunks[0][u.at:]
		if len(piece) > maxWrite {
			piece = piece[:maxWrite]
			u.at += maxWrite
		} else {
			u.chunks, u.at = u.chunks[1:], 0
		}
		u.pieces, size = append(u.pieces, piece), size+len(piece)
	}
	u.mu.Unlock()
	return u.pieces, size
}

// discard empties u, and returns how many of its messages hadn't been passed to the transport
// completely.
func (u *unwritten) discard() (messages uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	end := 0
	for _, chunk := range u.chunks {
		proto.EachFrame(chunk, func(kind proto.Kind, frame []byte) {
			end += len(frame)
			if kind == proto.KindMessage && end > u.at {
				messages++
			}
		})
	}
	u.chunks, u.at = nil, 0
	return messages
}
