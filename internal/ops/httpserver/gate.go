package httpserver

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

const (
	// evictAfter is how long a connection must have been idle before it may be closed in favour of
	// a new connection. A longer time would let a burst of silent connections delay a health probe.
	evictAfter = 50 * time.Millisecond
	// evictionGrace is how long an evicted connection may take to answer a request that had already
	// arrived.
	evictionGrace = 2 * time.Second
)

// Gate limits the number of connections of a server. At the limit, a new connection replaces the
// connection that has been idle for longest. If all connections have requests in progress, the new
// connection waits, and later ones stay in the kernel's accept queue.
type Gate struct {
	most    int
	crowded atomic.Bool // set while a new connection waits because of the limit
	// Wakes an Accept that waits at the connection limit, when a connection is released or the
	// limit is removed.
	changed chan struct{}

	mu         sync.Mutex // guards the fields below, and those of each gatedConn
	gatedConns map[net.Conn]*gatedConn
	idle       list.List // idle connections as *gatedConn, the longest idle first
	busy       int
	evicted    uint64
	lifted     bool
}

// gatedConn is a Gate's record of one open connection.
type gatedConn struct {
	gate    *Gate
	conn    net.Conn
	idle    *list.Element // entry in Gate.idle; nil if the connection is busy or evicted
	since   time.Time     // when the connection became idle
	busy    bool
	closing *time.Timer // timer that closes the connection; nil unless it is evicted
}

type gatedConnKey struct{}

// NewGate returns a gate that limits server to the given number of TCP connections. It wraps the
// server's hooks and handler. The server must accept connections through [Gate.Listener].
func NewGate(server *http.Server, connections int) *Gate {
	g := &Gate{most: connections, changed: make(chan struct{}, 1), gatedConns: map[net.Conn]*gatedConn{}}
	handler, extend, observer := server.Handler, server.ConnContext, server.ConnState
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if extend != nil {
			ctx = extend(ctx, conn)
		}
		if _, isTCP := conn.LocalAddr().(*net.TCPAddr); !isTCP {
			return ctx
		}
		return context.WithValue(ctx, gatedConnKey{}, g.enter(conn))
	}
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		g.follow(conn, state)
		if observer != nil {
			observer(conn, state)
		}
	}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.crowded.Load() && r.ProtoMajor == 1 { // otherwise clients that never pause would keep the others out
			w.Header().Set("Connection", "close")
		}
		handler.ServeHTTP(w, r)
	})
	return g
}

func (g *Gate) enter(conn net.Conn) *gatedConn {
	c := &gatedConn{gate: g, conn: conn}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gatedConns[conn] = c
	return c
}

func (g *Gate) follow(conn net.Conn, state http.ConnState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.gatedConns[conn]
	if c == nil {
		return
	}
	if c.idle != nil {
		g.idle.Remove(c.idle)
	}
	if c.busy {
		g.busy--
	}
	c.idle, c.busy = nil, false
	switch {
	case state == http.StateClosed || state == http.StateHijacked: // a hijacked connection counts as a stream
		delete(g.gatedConns, conn)
		if c.closing != nil {
			c.closing.Stop()
		}
		g.wake()
	case state == http.StateActive:
		c.busy = true
		g.busy++
	case c.closing == nil:
		c.idle, c.since = g.idle.PushBack(c), time.Now()
	}
}

func (g *Gate) wake() {
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// Lift removes the connection limit permanently.
func (g *Gate) Lift() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lifted = true
	g.wake()
}

// awaitCapacity blocks until the number of connections is below the limit, and evicts idle
// connections to achieve that.
func (g *Gate) awaitCapacity() {
	if g.hasCapacity() {
		return
	}
	g.crowded.Store(true)
	defer g.crowded.Store(false)
	again := time.NewTimer(0)
	defer again.Stop()
	for !g.hasCapacity() {
		select {
		case <-g.changed:
		case <-again.C:
			again.Reset(g.evictOldest())
		}
	}
}

func (g *Gate) hasCapacity() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lifted || len(g.gatedConns) < g.most
}

// evictOldest closes the connection that has been idle for longest, provided that it has been idle
// for evictAfter. It returns how long the caller should wait before calling again.
func (g *Gate) evictOldest() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	oldest := g.idle.Front()
	if oldest == nil {
		return evictAfter
	}
	c := oldest.Value.(*gatedConn)
	if left := evictAfter - time.Since(c.since); left > 0 {
		return left
	}
	g.idle.Remove(oldest)
	g.evicted++
	conn := sockets.WithoutTLS(c.conn)
	// Only the reading half is closed at first, so that a request that has just arrived gets an answer.
	// On Windows, that wouldn't wake the reader.
	grace := evictionGrace
	if half, ok := conn.(interface{ CloseRead() error }); !ok || runtime.GOOS == "windows" || half.CloseRead() != nil {
		grace = 0
	}
	c.idle, c.closing = nil, time.AfterFunc(grace, func() { _ = conn.Close() })
	return evictAfter
}

// pressure returns the two reasons for refusing a request on this connection. evicted reports that
// the gate is closing the connection. full reports that more than seven eighths of the allowed
// connections have requests; the remainder is reserved for health probes and refusals.
func (c *gatedConn) pressure() (evicted, full bool) {
	g := c.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	return c.closing != nil, g.busy > g.most-g.most/8
}

// Listener wraps l so that Accept observes the gate's connection limit. Closing the result removes
// the limit.
func (g *Gate) Listener(l net.Listener) net.Listener { return gatedListener{l, g} }

type gatedListener struct {
	net.Listener
	gate *Gate
}

// Accept accepts a connection, and then waits until the limit allows it. In this order, an idle
// connection is evicted only when a new one has really arrived.
func (l gatedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.gate.awaitCapacity()
	}
	return conn, err
}

// Close closes the listener, and unblocks an Accept that is waiting because of the connection
// limit.
func (l gatedListener) Close() error {
	l.gate.Lift()
	return l.Listener.Close()
}
