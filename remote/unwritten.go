package remote

import (
	"sync"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// maxWrite is about how many bytes the transport gets at once. Its next request shows that a slow peer still reads.
const maxWrite = 128 << 10

// unwritten has what a stream has taken from its queue, and the transport hasn't got yet.
type unwritten struct {
	mu     sync.Mutex
	chunks [][]byte // of whole frames
	at     int      // bytes of the first chunk that the transport has got

	pieces [][]byte // for the transport to consume; only next touches the slice
}

// next returns the next bytes to write. If there are none, it calls take for more. Its calls don't overlap.
func (u *unwritten) next(take func() [][]byte) (pieces [][]byte, size int) {
	u.mu.Lock()
	if len(u.chunks) == 0 {
		u.mu.Unlock()
		chunks := take() // wakes senders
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

// discard gives up the rest, and returns how many messages the transport hasn't got completely.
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
