package framing

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	lengthSize = 4
	maxKeep    = 64 << 10 // larger buffers are released when they are empty
	maxWrite   = 64 << 10 // bytes that the transport gets at once; its next request shows that a slow peer still reads
)

var (
	errEnded  = errors.New("the other end closed the connection")
	errExited = errors.New("a decoder or another function of the program has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")
)

// Handler gets what happens on a connection. Its calls don't overlap.
type Handler interface {
	// Frame handles one frame, which is valid during the call only. Nothing more is read
	// while it runs. An error closes the connection.
	Frame(frame []byte) error
	// Closed reports the end of the connection, and why it ended.
	Closed(cause error)
}

// AbortHandler is a [Handler] that can go on after Frame has ended its goroutine. For other handlers
// that closes the connection.
type AbortHandler interface {
	// Aborted reports the frame whose handling has ended the goroutine.
	Aborted(frame []byte, cause error)
}

// Conn is one end of a connection. Make one with [New]. Its methods are safe for concurrent
// use.
type Conn struct {
	handler Handler
	// Counted, if set before the first use, is told how the bytes that wait for the network change. It runs under a lock.
	Counted  func(change int)
	received atomic.Uint64
	handled  atomic.Uint64 // frames
	sent     atomic.Uint64
	frameMax atomic.Int64
	in       []byte // the beginning of a frame; used by Data only
	unread   []byte // the end of in that the handler hasn't seen; used by Data only
	current  []byte // the frame that the handler has; used by Data only
	// idle is true while the last frame that came was alone, and nothing has been sent since.
	// Then no other frame is about to follow, and waking a goroutine takes longer than writing.
	idle atomic.Bool

	mu               sync.Mutex
	stream           transport.Conn // nil: not connected yet
	cancel           func()         // ends the attempt to connect
	out              []byte         // waits for the transport
	writing          []byte         // is being written
	written          int            // bytes of writing that the network has taken
	handed           int            // bytes of writing that the transport has got
	counted          int            // what Counted knows
	senders          backpressure.Waiters
	roomAt           int       // senders wait until no more bytes than this wait
	pieces           [1][]byte // the bytes of writing, for the transport to consume
	cause            error     // why the connection was closed here
	closeWhenWritten bool      // it ends when everything is written
}

// New returns a Conn without a stream. What is sent on it waits for one.
func New(frameMax int, h Handler) *Conn {
	c := &Conn{handler: h}
	c.Limit(frameMax)
	return c
}

// Limit sets the size of the largest frame that is accepted.
func (c *Conn) Limit(frameMax int) { c.frameMax.Store(int64(frameMax)) }

// Dial opens a stream to addr.
func (c *Conn) Dial(t transport.Transport, addr string) {
	cancel := t.Dial(addr, func(stream transport.Conn, err error) {
		if err != nil {
			c.Closed(err)
			return
		}
		c.Attach(stream)
	})
	c.mu.Lock()
	c.cancel = cancel
	ended := c.cause != nil
	c.mu.Unlock()
	if ended {
		cancel()
	}
}

// Attach uses a stream that was accepted or dialed.
func (c *Conn) Attach(stream transport.Conn) {
	c.mu.Lock()
	c.stream = stream
	ended := c.cause != nil
	c.mu.Unlock()
	stream.Start(c)
	if ended {
		stream.Close()
		return
	}
	stream.Flush()
}

func (c *Conn) closed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause != nil
}

// Send sends a frame. After the end of the connection it does nothing.
func (c *Conn) Send(frame []byte) {
	c.Put(frame)
	c.Flush()
}

// Put adds a frame to those that the next [Conn.Flush] sends.
func (c *Conn) Put(frame []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause == nil && !c.closeWhenWritten {
		c.out = binary.BigEndian.AppendUint32(c.out, uint32(len(frame)))
		c.out = append(c.out, frame...)
		c.count()
	}
}

// count tells Counted what waits. The caller holds the lock.
func (c *Conn) count() {
	if c.Counted != nil {
		c.Counted(c.waiting() - c.counted)
		c.counted = c.waiting()
	}
}

// Flush sends the frames that wait. It doesn't block.
func (c *Conn) Flush() {
	c.mu.Lock()
	stream, nothing := c.stream, len(c.out) == 0
	c.mu.Unlock()
	if stream == nil || nothing {
		return
	}
	if inline, ok := stream.(transport.InlineConn); ok && c.idle.Swap(false) {
		inline.FlushInline()
		return
	}
	stream.Flush()
}

// Waiting returns how many bytes the network hasn't taken yet.
func (c *Conn) Waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waiting()
}

func (c *Conn) waiting() int { return len(c.out) + len(c.writing) - c.written }

// Room reports whether at most limit bytes wait. If more do, retry opens when it is worth asking again; it is nil if
// the other end has stopped reading for the timeout.
func (c *Conn) Room(limit int, timeout backpressure.After) (ok bool, retry *actor.Latch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting() <= limit || c.cause != nil {
		return true, nil
	}
	c.roomAt = limit / 2
	return false, c.senders.Wait(&c.mu, timeout)
}

// Sent returns how many bytes the transport has taken. If it doesn't grow, the other end doesn't read.
func (c *Conn) Sent() uint64 { return c.sent.Load() }

// Established reports whether there is or was a stream.
func (c *Conn) Established() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stream != nil
}

// Received returns how many bytes have arrived. If it doesn't grow, the other end is silent.
func (c *Conn) Received() uint64 { return c.received.Load() }

// Progress returns a number that grows while bytes arrive, or a slow handler works through those that have arrived.
func (c *Conn) Progress() uint64 { return c.received.Load() + c.handled.Load() }

// Close ends the connection at once. The first cause counts.
func (c *Conn) Close(cause error) {
	c.mu.Lock()
	if c.cause == nil {
		c.cause = cause
	}
	stream, cancel := c.stream, c.cancel
	c.mu.Unlock()
	switch {
	case stream != nil:
		stream.Close()
	case cancel != nil:
		cancel()
	}
}

// CloseWritten ends the connection when everything that was sent is written.
func (c *Conn) CloseWritten() {
	c.mu.Lock()
	c.closeWhenWritten = true
	stream := c.stream
	c.mu.Unlock()
	if stream != nil {
		stream.Flush()
	}
}

// Data implements [transport.Handler].
func (c *Conn) Data(b []byte) {
	c.received.Add(uint64(len(b)))
	if c.closed() {
		return
	}
	c.in = append(c.in, b...)
	c.unread = c.in
	returned := false
	defer func() {
		for !returned { // the handler has ended the goroutine; the other frames must not suffer
			var panicked any
			panicked, returned = callback.Isolate(c.resume)
			if panicked != nil {
				c.fail(fmt.Errorf("handling a frame: panic: %v", panicked))
				return
			}
		}
	}()
	c.handleFrames()
	returned = true
}

// resume goes on after a frame whose handling has ended the goroutine.
func (c *Conn) resume() {
	h, ok := c.handler.(AbortHandler)
	if !ok {
		c.fail(errExited)
		return
	}
	if frame := c.current; frame != nil {
		c.current = nil
		h.Aborted(frame, errExited)
	}
	c.handleFrames()
}

// handleFrames passes the complete frames to the handler, and keeps the rest.
func (c *Conn) handleFrames() {
	for {
		frame, after, err := c.next(c.unread)
		if err == nil && frame != nil {
			c.idle.Store(len(after) == 0 && len(c.unread) == len(c.in))
			c.current, c.unread = frame, after
			err = c.handler.Frame(frame)
			c.current = nil
			c.handled.Add(1)
		}
		if err != nil {
			c.fail(err)
			return
		}
		if frame == nil {
			break
		}
	}
	c.in = append(c.in[:0], c.unread...)
	if len(c.in) == 0 && cap(c.in) > maxKeep {
		c.in = nil
	}
	c.unread = nil
}

func (c *Conn) fail(cause error) {
	c.in, c.unread, c.current = nil, nil, nil
	c.Close(cause)
}

// next returns the first frame in b, or nil if it isn't complete.
func (c *Conn) next(b []byte) (frame, after []byte, err error) {
	if len(b) < lengthSize {
		return nil, b, nil
	}
	n, frameMax := int64(binary.BigEndian.Uint32(b)), c.frameMax.Load()
	if n == 0 || n > frameMax {
		return nil, nil, fmt.Errorf("a frame of %d bytes; from 1 to %d are allowed", n, frameMax)
	}
	b = b[lengthSize:]
	if int64(len(b)) < n {
		return nil, b, nil
	}
	return b[:n:n], b[n:], nil
}

// Outgoing implements [transport.Handler].
func (c *Conn) Outgoing() [][]byte {
	c.mu.Lock()
	c.written = c.handed
	if c.written == len(c.writing) {
		if cap(c.writing) > maxKeep {
			c.writing = nil
		}
		c.writing, c.out, c.written = c.out, c.writing[:0], 0
	}
	c.handed = min(len(c.writing), c.written+maxWrite)
	c.pieces[0] = c.writing[c.written:c.handed]
	c.sent.Add(uint64(len(c.pieces[0])))
	c.count()
	var senders *actor.Latch
	if c.waiting() <= c.roomAt {
		senders = c.senders.Release()
	}
	none := len(c.writing) == 0
	ended := none && c.closeWhenWritten
	stream := c.stream
	c.mu.Unlock()
	backpressure.Open(senders)
	if ended {
		stream.Close()
	}
	if none {
		return nil
	}
	return c.pieces[:]
}

// Closed implements [transport.Handler].
func (c *Conn) Closed(err error) {
	c.mu.Lock()
	if c.cause == nil {
		c.cause = err
		if err == nil {
			c.cause = errEnded
		}
	}
	cause := c.cause
	c.out, c.writing, c.written, c.handed = nil, nil, 0, 0
	c.count()
	senders := c.senders.Release()
	c.mu.Unlock()
	c.handler.Closed(cause)
	backpressure.Open(senders)
}
