package transport

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// readBuffer is the initial size of a connection's read buffer, which is enough for an
	// unauthenticated peer. The buffer doubles whenever a read fills it.
	readBuffer    = 1 << 10
	readBufferMax = 256 << 10 // maximum size of a connection's read buffer
	maxWrite      = 256 << 10 // maximum bytes per write; each write has its own deadline
	maxWriteNow   = 16 << 10  // largest write that FlushInline does on the caller's goroutine
)

// tcpConn implements [Conn] on a socket. It runs one goroutine for reading, and one for the writes
// that FlushInline doesn't complete itself.
type tcpConn struct {
	c            net.Conn     // the socket, or TLS on top of it
	socket       net.Conn     // the underlying socket, without TLS
	handshake    func() error // TLS handshake to run before the first read, or nil
	writeTimeout time.Duration
	wake         chan struct{}
	done         chan struct{}
	h            Handler
	nonblocking  *nonblockingIO // non-blocking access to the socket; only on Linux without TLS
	beneathTLS   *endWatcher    // detects EOF on the socket below TLS; nil without TLS
	poll         poller
	yields       yieldSkip

	writing sync.Mutex // held while calling Outgoing and writing
	// rest holds the bytes that Handler.Outgoing has returned but that haven't been written to the
	// socket yet. The mutex tcpConn.writing guards it.
	rest net.Buffers

	mu       sync.Mutex
	lifeline bool // set for a lifeline, which must be closed with a reset
	closed   bool
	err      error
	ended    int // how many of the reading and writing goroutines have exited
}

func newTCPConn(c net.Conn, writeTimeout time.Duration, poll poller) *tcpConn {
	return &tcpConn{
		c: c, socket: c, writeTimeout: writeTimeout, wake: make(chan struct{}, 1), done: make(chan struct{}),
		nonblocking: newNonblockingIO(c), poll: poll,
	}
}

func (c *tcpConn) Peer() string { return c.c.RemoteAddr().String() }

// SocketAddrs implements SocketConn.
func (c *tcpConn) SocketAddrs() (local, remote netip.AddrPort) {
	own, _ := c.socket.LocalAddr().(*net.TCPAddr)
	other, _ := c.socket.RemoteAddr().(*net.TCPAddr)
	return own.AddrPort(), other.AddrPort()
}

// Start implements Conn. If the connection is already closed, as most are during a flood of
// connections, it only reports that to h, and doesn't start reading or writing.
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
	default: // the writing goroutine already has a wake-up pending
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

// FlushInline implements InlineConn. It writes small amounts as long as the socket accepts them
// without blocking, and leaves the rest to the writing goroutine.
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

// end closes the connection, and records err as the reason for Handler.Closed. Further calls do
// nothing.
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
	_ = c.socket.Close() // not c.c, because TLS could block while sending close_notify
}

// MakeLifeline implements LifelineConn.
func (c *tcpConn) MakeLifeline() (local, remote string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lifeline = true
	// The peer can't examine this end's socket, so this end must withhold the addresses that would
	// make the lifeline count.
	if !isMarked(c.socket) {
		return "", ""
	}
	if s, ok := c.socket.(*net.TCPConn); ok {
		if multipath, _ := s.MultipathTCP(); multipath {
			return "", "" // Multipath TCP may close normally even when told to reset
		}
	}
	return c.socket.LocalAddr().String(), c.socket.RemoteAddr().String()
}

var errCloseNotify = errors.New("the other end has announced the end of TLS")

// endLifeline prepares to close a lifeline while this process keeps running. The peer would treat
// an orderly close as proof of death, so endLifeline sets SO_LINGER to 0, which makes the close
// send a TCP reset. If the option were set from the start, a real exit would send a reset too, and
// the peer couldn't recognise it.
func (c *tcpConn) endLifeline() {
	if s, ok := c.socket.(*net.TCPConn); ok {
		_ = s.SetLinger(0) // fails only if the connection is already closed
	}
	// Only a running process sends close_notify, so don't report it as io.EOF, which counts as
	// proof of death.
	if c.beneathTLS != nil && errors.Is(c.err, io.EOF) && !c.beneathTLS.ended.Load() {
		c.err = errCloseNotify
	}
}

// endWatcher records whether the socket below a TLS connection has reached EOF. Package tls can't
// be asked, because it returns io.EOF both for that and for a close_notify alert.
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

// goroutineEnded is called when the reading or the writing goroutine exits. The second call invokes
// Handler.Closed.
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

// keepReading reads until the connection closes. If the handler calls runtime.Goexit, a new
// goroutine continues reading.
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
		runtime.Gosched() // let runnable senders add their messages to this write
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

// writeRest writes all of c.rest. It renews the deadline for each write, so that a long queue on a
// slow link isn't mistaken for a dead peer.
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

// writeSome writes up to maxWrite bytes from the front of c.rest, combining as many buffers as fit.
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
