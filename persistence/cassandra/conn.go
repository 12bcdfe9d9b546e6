package cassandra

import (
	"context"
	"net"
	"sync"
	"time"
)

// minSilence exceeds the interval of the driver's heartbeats, which a healthy server answers even during a slow statement.
const minSilence = 8 * time.Second

// watchedConn is a connection that ends when the server has been silent for too long after a request. After a partition, TCP would otherwise
// wait for its next retransmission, which can be minutes away.
type watchedConn struct {
	net.Conn
	maxSilence time.Duration
	forget     func() bool

	mu       sync.Mutex
	awaiting bool // the timer runs
	timer    *time.Timer
}

// watchConn returns a connection that also ends with ctx.
func watchConn(ctx context.Context, conn net.Conn, maxSilence time.Duration) net.Conn {
	end := func() { _ = conn.Close() } // its reader reports the end
	c := &watchedConn{Conn: conn, maxSilence: maxSilence, forget: context.AfterFunc(ctx, end), timer: time.AfterFunc(maxSilence, end)}
	c.timer.Stop()
	return c
}

func (c *watchedConn) await(awaiting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case awaiting == c.awaiting:
	case awaiting:
		c.timer.Reset(c.maxSilence)
	default:
		c.timer.Stop()
	}
	c.awaiting = awaiting
}

func (c *watchedConn) Write(b []byte) (int, error) {
	c.await(true)
	return c.Conn.Write(b)
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.await(false)
	}
	return n, err
}

func (c *watchedConn) Close() error {
	c.forget()
	c.await(false)
	return c.Conn.Close()
}
