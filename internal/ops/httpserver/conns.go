package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// conns tracks the connections that have a request or may soon get one. The server waits
// for them when it shuts down, because http.Server.Shutdown would close a connection whose
// request is just being read.
type conns struct {
	mu    sync.Mutex        // guards the fields below
	open  map[net.Conn]bool // false until a request has begun
	none  chan struct{}     // closed when open is empty; nil: no one is waiting
	grace bool              // the grace for unused connections is over
}

// freshGrace is how long a new connection may take to send its request during a shutdown.
// Clients open some connections in advance and never use them.
const freshGrace = 3 * time.Second

// follow must be called for every state change of a connection.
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
	c.tell()
}

// tell closes none if no connections are open.
func (c *conns) tell() {
	if c.none != nil && len(c.open) == 0 {
		close(c.none)
		c.none = nil
	}
}

// wait returns when no connections are open, or with an error when ctx ends. Call it only once,
// after the last connection was accepted.
func (c *conns) wait(ctx context.Context) error {
	none := make(chan struct{})
	c.mu.Lock()
	c.none = none
	c.tell()
	c.mu.Unlock()
	select {
	case <-none:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// closeFresh closes the connections on which no request has begun.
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
