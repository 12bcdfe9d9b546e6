package remote

import (
	"sync"

	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

const maxReplyBuffer = 64 << 10 // limit on the unwritten reply bytes of an inbound connection

// replyStream buffers the protocol frames, such as acknowledgements, that this node sends back on
// an inbound connection. It is safe for concurrent use.
type replyStream struct {
	conn transport.Conn

	replyMu sync.Mutex
	back    []byte // reply bytes not yet passed to the transport
	flight  []byte // bytes of the write in progress
	// pieces is a reusable one-element list in which the Outgoing method returns its buffer without
	// allocating.
	pieces  [1][]byte
	greeted bool // set once the proto.Magic prefix has been queued
	closing bool // set if the connection is to close after the last write
}

// reply queues frames for the dialer, and reports whether they fitted into the buffer. If not, they
// are discarded, so callers must tolerate their loss.
func (w *replyStream) reply(frames []byte) bool {
	w.replyMu.Lock()
	if !w.greeted {
		w.greeted = true
		w.back = append(w.back, proto.Magic...)
	}
	fits := len(w.back)+len(frames) <= maxReplyBuffer
	if fits {
		w.back = append(w.back, frames...)
	}
	w.replyMu.Unlock()
	w.conn.Flush()
	return fits
}

// closeWritten closes the connection once all queued replies are written.
func (w *replyStream) closeWritten() {
	w.replyMu.Lock()
	w.closing = true
	w.replyMu.Unlock()
	w.conn.Flush()
}

// Outgoing removes and returns the queued reply bytes for the transport to write, or nil if there
// are none. If none are left and closeWritten has been called, it closes the connection.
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
