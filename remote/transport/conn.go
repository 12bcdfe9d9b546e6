package transport

import (
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	readBuffer    = 1 << 10   // at first, enough for an unauthenticated peer; it doubles whenever a read fills it
	readBufferMax = 256 << 10 // the buffer grows no further
	maxWrite      = 256 << 10 // bytes in one write, for which there is a deadline
	maxWriteNow   = 16 << 10  // bytes that FlushInline writes on the caller's goroutine
)

// tcpConn is one connection. One goroutine reads; another writes what FlushInline
// doesn't.
type tcpConn struct {
	c            net.Conn     // the socket, or TLS on top of it
	socket       net.Conn     // the socket
	handshake    func() error // done before reading; nil: none
	writeTimeout time.Duration
	wake         chan struct{}
	done         chan struct{}
	h            Handler
	nonblocking  *nonblockingIO // nil: not on this platform, or not with TLS
	beneathTLS   *endWatcher    // nil without TLS
	poll         poller
	yields       yieldSkip

	writing sync.Mutex  // held while calling Outgoing and writing
	rest    net.Buffers // taken from the handler and not written yet; guarded by writing

	mu       sync.Mutex
	lifeline bool // end resets the connection
	closed   bool
	err      error
	ended    int // how many of the two goroutines have ended
}

func newTCPConn(c net.Conn, writeTimeout time.Duration, poll poller) *tcpConn {
	return &tcpConn{
		c: c, socket: c, writeTimeout: writeTimeout, wake: make(chan struct{}, 1), done: make(chan struct{}),
		nonblocking: newNonblockingIO(c), poll: poll,
	}
}

func (c *tcpConn) Peer() string { return c.c.RemoteAddr().String() }

// Start reads nothing if the connection was already closed. When there are too many
// connections, most are.
func (c *tcpConn) Start(h Handler) {
	c.h = h
	c.mu.Lock()
	closed, err := c.closed, c.err
	c.mu.Unlock()
	if closed {
		go h.Closed(err)
		return
	}
	setUserTimeout(c.socket, 2*c.writeTimeout)
	go c.read()
	go c.write()
}

func (c *tcpConn) Flush() {
	select {
	case c.wake <- struct{}{}:
	default: // the writer is about to run anyway
	}
}

func (c *tcpConn) Yield() {
	if c.yields.skip() {
		return
	}
	start := time.Now()
	runtime.Gosched()
	c.yields.took(time.Since(start))
}

// FlushInline implements InlineConn. It writes a little if the socket takes it, and
// leaves the rest to the writing goroutine.
func (c *tcpConn) FlushInline() {
	if c.nonblocking == nil || !c.writing.TryLock() {
		c.Flush()
		return
	}
	for len(c.rest) == 0 {
		c.rest = c.h.Outgoing()
		if len(c.rest) == 0 {
			c.writing.Unlock()
			return
		}
		if b := c.rest[0]; len(c.rest) == 1 && len(b) <= maxWriteNow {
			b = b[c.nonblocking.write(b):]
			if len(b) == 0 {
				c.rest = nil
			} else {
				c.rest[0] = b
			}
		}
	}
	c.writing.Unlock()
	c.Flush()
}

func (c *tcpConn) Close() { c.end(nil) }

// end closes the connection; the first reason counts.
func (c *tcpConn) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.closed, c.err = true, err
	close(c.done)
	if c.lifeline {
		c.endLifeline()
	}
	_ = c.socket.Close() // not c.c: TLS would wait to say goodbye
}

// MakeLifeline implements LifelineConn.
func (c *tcpConn) MakeLifeline() (local, remote string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lifeline = true
	if s, ok := c.socket.(*net.TCPConn); ok {
		if multipath, _ := s.MultipathTCP(); multipath {
			return "", "" // such a socket may end its stream in good order although it is told to reset
		}
	}
	return c.socket.LocalAddr().String(), c.socket.RemoteAddr().String()
}

var errCloseNotify = errors.New("the other end has announced the end of TLS")

// endLifeline prepares the close of a lifeline. The socket's option can't be set earlier, because
// the end of the process would then cause a reset too.
func (c *tcpConn) endLifeline() {
	if s, ok := c.socket.(*net.TCPConn); ok {
		_ = s.SetLinger(0) // fails only if the connection is over
	}
	if c.beneathTLS != nil && errors.Is(c.err, io.EOF) && !c.beneathTLS.ended.Load() {
		c.err = errCloseNotify
	}
}

// endWatcher notes the end of a socket's stream. Package tls returns io.EOF both for that end and for close_notify.
type endWatcher struct {
	net.Conn
	ended atomic.Bool
}

func (w *endWatcher) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if err == io.EOF {
		w.ended.Store(true)
	}
	return n, err
}

// goroutineEnded is called by each of the two goroutines. The last one tells the handler.
func (c *tcpConn) goroutineEnded() {
	c.mu.Lock()
	c.ended++
	last, err := c.ended == 2, c.err
	c.mu.Unlock()
	if last {
		c.h.Closed(err)
	}
}

func (c *tcpConn) read() {
	if c.handshake != nil {
		if err := c.handshake(); err != nil {
			c.end(err)
			c.goroutineEnded()
			return
		}
	}
	c.keepReading()
}

// keepReading reads until the connection ends. If the handler ends the goroutine, another
// goroutine takes over.
func (c *tcpConn) keepReading() {
	returned := false
	defer func() {
		if !returned {
			go c.keepReading()
		}
	}()
	c.end(c.readAll())
	returned = true
	c.goroutineEnded()
}

func (c *tcpConn) readAll() error {
	buf := make([]byte, readBuffer)
	for {
		n, err := c.readSome(buf)
		if n > 0 {
			c.h.Data(buf[:n])
		}
		if n == len(buf) && n < readBufferMax {
			buf = make([]byte, 2*n)
		}
		if err != nil {
			return err
		}
	}
}

// readSome reads the available bytes, or waits for some.
func (c *tcpConn) readSome(buf []byte) (int, error) {
	if c.nonblocking != nil {
		if n := c.poll.poll(time.Now, func() int { return c.nonblocking.read(buf) }); n > 0 {
			return n, nil
		}
		if err := c.nonblocking.readError(); err != nil {
			return 0, err
		}
	}
	return c.c.Read(buf)
}

func (c *tcpConn) write() {
	defer c.goroutineEnded()
	for {
		select {
		case <-c.wake:
		case <-c.done:
			return
		}
		runtime.Gosched() // senders that are ready to run add to the same write
		if err := c.writeAll(); err != nil {
			c.end(err)
			return
		}
	}
}

// writeAll writes until the handler has no more bytes.
func (c *tcpConn) writeAll() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	for {
		if len(c.rest) == 0 {
			c.rest = c.h.Outgoing()
		}
		if len(c.rest) == 0 {
			return nil
		}
		if err := c.writeRest(); err != nil {
			return err
		}
		runtime.Gosched()
	}
}

// writeRest gives every write the full timeout, so a long queue on a slow line isn't
// taken for a dead peer.
func (c *tcpConn) writeRest() error {
	for len(c.rest) > 0 {
		if err := c.socket.SetWriteDeadline(time.Now().Add(c.writeTimeout)); err != nil {
			return err
		}
		if err := c.writeSome(); err != nil {
			return err
		}
	}
	return nil
}

// writeSome writes at most maxWrite bytes, from as many pieces as fit.
func (c *tcpConn) writeSome() error {
	if b := c.rest[0]; len(b) >= maxWrite || len(c.rest) == 1 {
		n, err := c.c.Write(b[:min(len(b), maxWrite)])
		c.rest[0] = b[n:]
		if n == len(b) {
			c.rest = c.rest[1:]
		}
		return err
	}
	n, size := 0, 0
	for n < len(c.rest) && size+len(c.rest[n]) <= maxWrite {
		size += len(c.rest[n])
		n++
	}
	some := c.rest[:n]
	c.rest = c.rest[n:]
	_, err := some.WriteTo(c.c)
	return err
}
