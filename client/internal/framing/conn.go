package framing

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	lengthSize = 4
	maxKeep    = 64 << 10 // a Conn keeps no empty send buffer with more capacity than this
	// maxWrite is the maximum number of bytes passed to the transport at once. Writing in small
	// chunks makes progress visible, so that a slow peer isn't mistaken for one that has stopped
	// reading.
	maxWrite = 64 << 10
)

var (
	errEnded  = errors.New("the other end closed the connection")
	errExited = errors.New("a decoder or another function of the program has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")
)

// Handler receives the incoming frames of a connection, and is notified when it closes. Its methods
// are never called concurrently.
type Handler interface {
	// Frame handles one frame, which is valid during the call only. Nothing more is read
	// while it runs. An error closes the connection.
	Frame(frame []byte) error
	// Closed is called once, when the connection has closed or could not be established.
	Closed(cause error)
}

// AbortHandler is an optional interface for a [Handler] that can continue after its Frame method
// has called runtime.Goexit. If the handler doesn't implement it, such a call closes the
// connection.
type AbortHandler interface {
	// Aborted is called with the frame that was being handled when runtime.Goexit was called.
	Aborted(frame []byte, cause error)
}

// Conn is one end of a framed connection between a client and a gateway. Create one with [New]. Its
// methods are safe for concurrent use.
type Conn struct {
	handler Handler
	// Counted is an optional callback that receives each change in the number of unsent bytes. Set
	// it before the Conn is first used. It is called with the Conn's lock held.
	Counted  func(change int)
	received atomic.Uint64
	handled  atomic.Uint64 // number of frames that the handler has processed
	sent     atomic.Uint64
	frameMax atomic.Int64
	in       splitter // accessed only during Data
	current  []byte   // frame being handled; accessed only during Data
	// idle is true if the last frame arrived on its own and nothing has been sent since. Under such
	// light traffic there is nothing to batch, so Flush writes on the caller's goroutine, which is
	// faster than waking the writer.
	idle atomic.Bool

	mu      sync.Mutex
	stream  transport.Conn // underlying connection; nil until it is established
	cancel  func()         // cancels the dial in progress
	out     []byte         // outgoing frames queued for the next batch of writes
	writing []byte         // batch of outgoing frames that is being written
	written int            // bytes of the current batch that have been written
	handed  int            // bytes of the current batch passed to the transport
	// counted is the number of unsent bytes when a change was last reported to the callback
	// Conn.Counted.
	counted          int
	senders          forward.Waiters
	lowWatermark     int       // blocked senders wake when the unsent bytes fall to this level
	pieces           [1][]byte // reusable result of Outgoing, to avoid an allocation
	cause            error     // why the connection was closed; nil while it is open
	closeWhenWritten bool      // close the connection once all queued frames are written
}

// New returns an unconnected Conn that passes incoming frames of up to frameMax bytes to h.
// Outgoing frames are buffered until [Conn.Dial] or [Conn.Attach] connects it.
func New(frameMax int, h Handler) *Conn {
	c := &Conn{handler: h}
	c.Limit(frameMax)
	return c
}

// Limit sets the size of the largest frame that is accepted.
func (c *Conn) Limit(frameMax int) { c.frameMax.Store(int64(frameMax)) }

// Dial connects to addr in the background. A failure is reported to Handler.Closed.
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
	// Close may have run before c.cancel was set, and then couldn't cancel the dial itself.
	if ended {
		cancel()
	}
}

// Attach starts reading from stream, an established transport connection, and sends the buffered
// frames over it.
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

// IsClosed reports whether the connection has closed. Handler.Closed may not have been called yet.
func (c *Conn) IsClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause != nil
}

// Send is like [Conn.Put], but also flushes the connection.
func (c *Conn) Send(parts ...[]byte) {
	c.Put(parts...)
	c.Flush()
}

// Put adds a frame to those that the next [Conn.Flush] sends. The frame is a copy of all parts in
// their order, so callers needn't join a large body to its header first. Put does nothing if the
// connection is closed.
func (c *Conn) Put(parts ...[]byte) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause != nil || c.closeWhenWritten {
		return
	}
	if need := len(c.out) + lengthSize + size; need > cap(c.out) && need > maxKeep {
		full := c.out
		c.out = append(recycle.Get(max(need, len(full)+len(full)/4)), full...)
		recycle.Put(full)
	}
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(size))
	for _, part := range parts {
		c.out = append(c.out, part...)
	}
	c.count()
}

// count reports the change in the number of unsent bytes to c.Counted. The caller must hold c.mu.
func (c *Conn) count() {
	if c.Counted != nil {
		c.Counted(c.waiting() - c.counted)
		c.counted = c.waiting()
	}
}

// Flush starts sending the queued frames. It doesn't block.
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

// Waiting returns the number of queued bytes that haven't been written to the network yet.
func (c *Conn) Waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waiting()
}

func (c *Conn) waiting() int { return len(c.out) + len(c.writing) - c.written }

// HasCapacity reports whether the send buffer holds at most limit bytes, or the connection is
// closed. If ok is false, retry opens when the caller should check again. If ok is false and retry
// is nil, the peer has read nothing for the duration of timeout.
func (c *Conn) HasCapacity(limit int, timeout forward.StallTimer) (ok bool, retry *actor.Latch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting() <= limit || c.cause != nil {
		return true, nil
	}
	c.lowWatermark = limit / 2
	return false, c.senders.Wait(&c.mu, timeout)
}

// Sent returns the total number of bytes passed to the transport. If it stops increasing while data
// is queued, the peer isn't reading.
func (c *Conn) Sent() uint64 { return c.sent.Load() }

// Established reports whether the transport connection was ever established, even if it has closed
// since.
func (c *Conn) Established() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stream != nil
}

// Progress returns a counter that increases whenever bytes arrive or the handler finishes a frame.
// Callers compare successive values to detect a silent peer. Frames count too, because nothing is
// read while a slow handler works through the buffered ones.
func (c *Conn) Progress() uint64 { return c.received.Load() + c.handled.Load() }

// Close closes the connection immediately, without waiting for queued frames. If it is called more
// than once, Handler.Closed receives the first cause.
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

// CloseAfterFlush closes the connection once all queued frames have been written. Frames sent after
// this call are discarded.
func (c *Conn) CloseAfterFlush() {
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
	if c.IsClosed() {
		return
	}
	c.in.unread = b
	returned := false
	defer func() {
		for !returned { // the handler called runtime.Goexit; still handle the remaining frames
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

// resume continues with the remaining frames after the handler has called runtime.Goexit. It closes
// the connection instead if the handler isn't an AbortHandler.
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

// handleFrames passes each frame that the input completes to the handler.
func (c *Conn) handleFrames() {
	for first := true; ; first = false {
		frame, err := c.in.next(c.frameMax.Load())
		if frame != nil {
			c.idle.Store(first && len(c.in.unread) == 0)
			c.current = frame
			err = c.handler.Frame(frame)
			c.current = nil
			c.handled.Add(1)
		}
		if err != nil {
			c.fail(err)
			return
		}
		if frame == nil {
			return
		}
	}
}

func (c *Conn) fail(cause error) {
	c.in, c.current = splitter{}, nil
	c.Close(cause)
}

// Outgoing implements [transport.Handler].
func (c *Conn) Outgoing() [][]byte {
	c.mu.Lock()
	// The transport asks for more only after it has written the previous chunk.
	c.written = c.handed
	if c.written == len(c.writing) {
		if cap(c.writing) > maxKeep {
			recycle.Put(c.writing)
			c.writing = nil
		}
		c.writing, c.out, c.written = c.out, c.writing[:0], 0
	}
	c.handed = min(len(c.writing), c.written+maxWrite)
	c.pieces[0] = c.writing[c.written:c.handed]
	c.sent.Add(uint64(len(c.pieces[0])))
	c.count()
	var senders *actor.Latch
	if c.waiting() <= c.lowWatermark {
		senders = c.senders.Release()
	}
	none := len(c.writing) == 0
	ended := none && c.closeWhenWritten
	stream := c.stream
	c.mu.Unlock()
	forward.OpenLatches(senders)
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
	forward.OpenLatches(senders)
}
