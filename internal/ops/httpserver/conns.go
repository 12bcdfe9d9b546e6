package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// conns tracks the connections that are new or have a request in progress. A stopping server waits
// for them before it calls http.Server.Shutdown, which would close a connection whose request is
// just being read.
type conns struct {
	mu sync.Mutex // guards the fields below
	// Connections that are new (value false) or have a request in progress (value true).
	open map[net.Conn]bool
	none chan struct{} // closed when no connection is left; nil if nobody waits
	// Set once a stopping server has given up waiting for first requests; new connections are then
	// closed at once.
	grace bool
}

// freshGrace is how long a new connection may take to send its request during a shutdown.
// Clients open some connections in advance and never use them.
const freshGrace = 3 * time.Second

// follow updates the set of tracked connections. It must be called from the server's ConnState hook
// for every state change.
func (c *conns) follow(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch state {
	case http.StateNew:
		c.open[conn] = false
		if c.grace {
			_ = conn.Close()
		}
	case http.StateActive:
		c.open[conn] = true
	default:
		delete(c.open, conn)
	}
	c.notifyIfEmpty()
}

// notifyIfEmpty wakes the caller of wait if no tracked connection is left. The caller holds c.mu.
func (c *conns) notifyIfEmpty() {
	if c.none != nil && len(c.open) == 0 {
		close(c.none)
		c.none = nil
	}
}

// wait blocks until no tracked connection is left, or returns an error when ctx is done. Call it
// only once, after the last connection was accepted.
func (c *conns) wait(ctx context.Context) error {
	none := make(chan struct{})
	c.mu.Lock()
	c.none = none
	c.notifyIfEmpty()
	c.mu.Unlock()
	select {
	case <-none:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// closeFresh closes the connections on which no request has begun. Connections that are accepted
// later are closed at once.
func (c *conns) closeFresh() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.grace = true
	for conn, used := range c.open {
		if !used {
			_ = conn.Close()
		}
	}
}
