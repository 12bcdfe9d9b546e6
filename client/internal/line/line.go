package line

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/remote/transport"
)

const (
	lengthSize = 4
	keepMax    = 64 << 10 // larger buffers are released when they are empty
)

var (
	errEnded  = errors.New("the other end closed the connection")
	errExited = errors.New("the decoder of a message has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")
)

// Handler gets what happens on a line. Its calls don't overlap.
type Handler interface {
	// Frame handles one frame, which is valid during the call only. Nothing more is read
	// while it runs. An error closes the line.
	Frame(frame []byte) error
	// Closed reports the end of the line, and why it ended.
	Closed(cause error)
}

// Line is one end of a connection. Make one with [New]. Its methods are safe for concurrent
// use.
type Line struct {
	handler  Handler
	received atomic.Uint64
	frameMax atomic.Int64
	in       []byte // the beginning of a frame; used by Data only
	// alone is true while the last frame that came was alone, and nothing has been sent since.
	// Then no other frame is about to follow, and waking a goroutine takes longer than writing.
	alone atomic.Bool

	mu     sync.Mutex
	conn   transport.Conn // nil: not connected yet
	cancel func()         // ends the attempt to connect
	out    []byte         // waits for the transport
	flight []byte         // is being written
	pieces [1][]byte      // flight, for the transport to consume
	cause  error          // why the line was closed here
	last   bool           // it ends when everything is written
}

// New returns a line without a connection. What is sent on it waits for one.
func New(frameMax int, h Handler) *Line {
	l := &Line{handler: h}
	l.Limit(frameMax)
	return l
}

// Limit sets the size of the largest frame that is accepted.
func (l *Line) Limit(frameMax int) { l.frameMax.Store(int64(frameMax)) }

// Dial connects the line to addr.
func (l *Line) Dial(t transport.Transport, addr string) {
	cancel := t.Dial(addr, func(conn transport.Conn, err error) {
		if err != nil {
			l.Closed(err)
			return
		}
		l.Attach(conn)
	})
	l.mu.Lock()
	l.cancel = cancel
	over := l.cause != nil
	l.mu.Unlock()
	if over {
		cancel()
	}
}

// Attach connects the line by a connection that was accepted or dialed.
func (l *Line) Attach(conn transport.Conn) {
	l.mu.Lock()
	l.conn = conn
	over := l.cause != nil
	l.mu.Unlock()
	conn.Start(l)
	if over {
		conn.Close()
		return
	}
	conn.Flush()
}

func (l *Line) closed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cause != nil
}

// Send sends a frame. After the end of the line it does nothing.
func (l *Line) Send(frame []byte) {
	l.Put(frame)
	l.Flush()
}

// Put adds a frame to those that the next [Line.Flush] sends.
func (l *Line) Put(frame []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cause == nil && !l.last {
		l.out = binary.BigEndian.AppendUint32(l.out, uint32(len(frame)))
		l.out = append(l.out, frame...)
	}
}

// Flush sends the frames that wait. It doesn't block.
func (l *Line) Flush() {
	l.mu.Lock()
	conn, nothing := l.conn, len(l.out) == 0
	l.mu.Unlock()
	if conn == nil || nothing {
		return
	}
	if inline, ok := conn.(transport.InlineConn); ok && l.alone.Swap(false) {
		inline.FlushInline()
		return
	}
	conn.Flush()
}

// Waiting returns how many bytes the network hasn't taken yet.
func (l *Line) Waiting() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.out) + len(l.flight)
}

// Received returns how many bytes have arrived. If it doesn't grow, the other end is silent.
func (l *Line) Received() uint64 { return l.received.Load() }

// Close ends the line at once. The first cause counts.
func (l *Line) Close(cause error) {
	l.mu.Lock()
	if l.cause == nil {
		l.cause = cause
	}
	conn, cancel := l.conn, l.cancel
	l.mu.Unlock()
	switch {
	case conn != nil:
		conn.Close()
	case cancel != nil:
		cancel()
	}
}

// CloseWritten ends the line when everything that was sent is written.
func (l *Line) CloseWritten() {
	l.mu.Lock()
	l.last = true
	conn := l.conn
	l.mu.Unlock()
	if conn != nil {
		conn.Flush()
	}
}

// Data implements [transport.Handler].
func (l *Line) Data(b []byte) {
	l.received.Add(uint64(len(b)))
	if l.closed() {
		return
	}
	l.in = append(l.in, b...)
	cause := errExited
	defer func() {
		if cause != nil {
			l.in = nil
			l.Close(cause)
		}
	}()
	cause = l.handleFrames()
}

// handleFrames passes the complete frames to the handler, and keeps the rest.
func (l *Line) handleFrames() error {
	rest := l.in
	for {
		frame, after, err := l.next(rest)
		if err == nil && frame != nil {
			l.alone.Store(len(after) == 0 && len(rest) == len(l.in))
			err = l.handler.Frame(frame)
		}
		if err != nil {
			return err
		}
		if frame == nil {
			break
		}
		rest = after
	}
	if l.in = append(l.in[:0], rest...); len(rest) == 0 && cap(l.in) > keepMax {
		l.in = nil
	}
	return nil
}

// next returns the first frame in b, or nil if it isn't complete.
func (l *Line) next(b []byte) (frame, after []byte, err error) {
	if len(b) < lengthSize {
		return nil, b, nil
	}
	n, frameMax := int64(binary.BigEndian.Uint32(b)), l.frameMax.Load()
	if n == 0 || n > frameMax {
		return nil, nil, fmt.Errorf("a frame of %d bytes; from 1 to %d are allowed", n, frameMax)
	}
	if b = b[lengthSize:]; int64(len(b)) < n {
		return nil, b, nil
	}
	return b[:n:n], b[n:], nil
}

// Outgoing implements [transport.Handler].
func (l *Line) Outgoing() [][]byte {
	l.mu.Lock()
	if cap(l.flight) > keepMax {
		l.flight = nil
	}
	l.flight, l.out = l.out, l.flight[:0]
	l.pieces[0] = l.flight
	none := len(l.flight) == 0
	over := none && l.last
	conn := l.conn
	l.mu.Unlock()
	if over {
		conn.Close()
	}
	if none {
		return nil
	}
	return l.pieces[:]
}

// Closed implements [transport.Handler].
func (l *Line) Closed(err error) {
	l.mu.Lock()
	if l.cause == nil {
		if l.cause = err; err == nil {
			l.cause = errEnded
		}
	}
	cause := l.cause
	l.out, l.flight = nil, nil
	l.mu.Unlock()
	l.handler.Closed(cause)
}
