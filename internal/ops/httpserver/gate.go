package httpserver

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// evictAfter is how long a connection must have been without a request before it gives way to a new
	// connection. A longer time would let a burst of silent connections delay a probe.
	evictAfter = 50 * time.Millisecond
	// evictionGrace is how long an evicted connection may take to answer a request that had already arrived.
	evictionGrace = 2 * time.Second
)

// Gate limits the connections of a port. At the limit, a new connection replaces the connection that
// has been without a request for the longest time. If all have requests, the new connection waits, and
// later connections stay in the kernel's queue.
type Gate struct {
	most    int
	crowded atomic.Bool   // a new connection is waiting
	changed chan struct{} // wakes the accepting goroutine

	mu      sync.Mutex // guards the fields below, and those of each guest
	guests  map[net.Conn]*guest
	idle    list.List // of *guest, the longest idle first
	busy    int
	evicted uint64
	lifted  bool
}

// guest is a connection that has passed a gate.
type guest struct {
	gate    *Gate
	conn    net.Conn
	idle    *list.Element // nil: busy or evicted
	since   time.Time     // when it became idle
	busy    bool
	closing *time.Timer // nil unless evicted
}

type guestKey struct{}

// NewGate returns a gate for the TCP connections of server, whose hooks and handler it wraps. The
// server must accept through [Gate.Listener].
func NewGate(server *http.Server, connections int) *Gate {
	g := &Gate{most: connections, changed: make(chan struct{}, 1), guests: map[net.Conn]*guest{}}
	handler, extend, observer := server.Handler, server.ConnContext, server.ConnState
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if extend != nil {
			ctx = extend(ctx, conn)
		}
		if _, isTCP := conn.LocalAddr().(*net.TCPAddr); !isTCP {
			return ctx
		}
		return context.WithValue(ctx, guestKey{}, g.enter(conn))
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

func (g *Gate) enter(conn net.Conn) *guest {
	c := &guest{gate: g, conn: conn}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.guests[conn] = c
	return c
}

func (g *Gate) follow(conn net.Conn, state http.ConnState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.guests[conn]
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
		delete(g.guests, conn)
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

// Lift lets all connections pass from now on.
func (g *Gate) Lift() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lifted = true
	g.wake()
}

// awaitRoom returns when one more connection may be served.
func (g *Gate) awaitRoom() {
	if g.hasRoom() {
		return
	}
	g.crowded.Store(true)
	defer g.crowded.Store(false)
	again := time.NewTimer(0)
	defer again.Stop()
	for !g.hasRoom() {
		select {
		case <-g.changed:
		case <-again.C:
			again.Reset(g.evictOldest())
		}
	}
}

func (g *Gate) hasRoom() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lifted || len(g.guests) < g.most
}

// evictOldest ends the longest idle connection if it is old enough, and returns when to try again.
func (g *Gate) evictOldest() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	oldest := g.idle.Front()
	if oldest == nil {
		return evictAfter
	}
	c := oldest.Value.(*guest)
	if left := evictAfter - time.Since(c.since); left > 0 {
		return left
	}
	g.idle.Remove(oldest)
	g.evicted++
	conn := c.conn
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	// Only the reading half is closed at first, so that a request that has just arrived gets an answer.
	// On Windows, that wouldn't wake the reader.
	grace := evictionGrace
	if half, ok := conn.(interface{ CloseRead() error }); !ok || runtime.GOOS == "windows" || half.CloseRead() != nil {
		grace = 0
	}
	c.idle, c.closing = nil, time.AfterFunc(grace, func() { _ = conn.Close() })
	return evictAfter
}

// pressure reports whether the connection is evicted, and whether so many connections have requests that
// the rest must be kept for probes and refusals.
func (c *guest) pressure() (evicted, full bool) {
	g := c.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	return c.closing != nil, g.busy > g.most-g.most/8
}

// Listener returns l behind the gate. Closing the result lifts the gate.
func (g *Gate) Listener(l net.Listener) net.Listener { return gatedListener{l, g} }

type gatedListener struct {
	net.Listener
	gate *Gate
}

// Accept accepts before it makes room, so that no connection is evicted without need.
func (l gatedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.gate.awaitRoom()
	}
	return conn, err
}

// Close also ends a wait for room.
func (l gatedListener) Close() error {
	l.gate.Lift()
	return l.Listener.Close()
}
