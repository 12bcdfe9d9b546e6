package cassandra

import (
	"context"
	"net"
	"sync"
	"time"
)

// minSilence is the minimum time for which a server must be silent before its connection is closed.
// It exceeds the interval of the driver's heartbeats, which a healthy server answers even during a
// slow statement.
const minSilence = 8 * time.Second

// watchedConn is a connection that closes itself if the server sends nothing for maxSilence after a
// request. After a network partition, TCP would otherwise wait for its next retransmission, which
// can be minutes away.
type watchedConn struct {
	net.Conn
	maxSilence time.Duration
	forget     func() bool

	mu       sync.Mutex
	awaiting bool // set while a response is expected and the timer is running
	timer    *time.Timer
}

// watchConn wraps conn so that it is closed when ctx is done, or when the server is silent for
// maxSilence after a request.
func watchConn(ctx context.Context, conn net.Conn, maxSilence time.Duration) net.Conn {
	end := func() { _ = conn.Close() } // the pending Read reports the closure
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
