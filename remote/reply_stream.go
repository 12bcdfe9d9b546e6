package remote

import (
	"sync"

	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

const maxReplyBuffer = 64 << 10 // bytes that may wait to be written

// replyStream is the direction of an inbound connection that carries answers. It is safe for
// concurrent use.
type replyStream struct {
	conn transport.Conn

	replyMu sync.Mutex
	back    []byte    // waits for the transport
	flight  []byte    // is being written
	pieces  [1][]byte // flight, for the transport to consume
	greeted bool      // the magic was written
	closing bool      // the connection ends when everything is written
}

// reply sends frames, unless too much waits already. Only frames whose loss is harmless
// are sent this way.
func (w *replyStream) reply(frames []byte) bool {
	w.replyMu.Lock()
	if !w.greeted {
		w.greeted = true
		w.back = append(w.back, proto.Magic...)
	}
	room := len(w.back)+len(frames) <= maxReplyBuffer
	if room {
		w.back = append(w.back, frames...)
	}
	w.replyMu.Unlock()
	w.conn.Flush()
	return room
}

// closeWritten ends the connection when everything is written.
func (w *replyStream) closeWritten() {
	w.replyMu.Lock()
	w.closing = true
	w.replyMu.Unlock()
	w.conn.Flush()
}

// Outgoing hands the waiting bytes to the transport.
func (w *replyStream) Outgoing() [][]byte {
	w.replyMu.Lock()
	w.flight, w.back = w.back, w.flight[:0]
	w.pieces[0] = w.flight
	none := len(w.flight) == 0
	over := w.closing && none
	w.replyMu.Unlock()
	if over {
		w.conn.Close()
	}
	if none {
		return nil
	}
	return w.pieces[:]
}
