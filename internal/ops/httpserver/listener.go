package httpserver

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// listener is a TCP listener that can close without losing connections. Closing an ordinary
// listener resets the connections that are established but not yet accepted, along with their
// requests. This listener first blocks new connections, then accepts the queued ones, and only then
// closes.
type listener struct {
	*net.TCPListener
	ending atomic.Bool
	// ended is set once the kernel's accept queue has been emptied for the last time. Only the
	// accepting goroutine uses ended and rest.
	ended bool
	// Connections taken from the kernel's accept queue during the shutdown, which Accept has yet to
	// return.
	rest []net.Conn
}

// settling is how long a closing listener waits for the TCP handshakes that are already in
// progress.
const settling = 250 * time.Millisecond

func listen(addr string) (*listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // refuseConnections doesn't work with Multipath TCP
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &listener{TCPListener: l.(*net.TCPListener)}, nil
}

// Accept returns the next connection. Once the listener has begun to close, Accept returns the
// connections that were still queued, and then net.ErrClosed.
func (l *listener) Accept() (net.Conn, error) {
	if !l.ended {
		c, err := l.TCPListener.Accept()
		if err == nil || !l.ending.Load() {
			return c, err
		}
		l.ended, l.rest = true, takeRest(l.TCPListener)
	}
	if len(l.rest) == 0 {
		return nil, net.ErrClosed
	}
	c := l.rest[0]
	l.rest = l.rest[1:]
	return c, nil
}

// end begins to close the listener. It blocks new connections where the platform can, and makes
// Accept return the queued connections and then net.ErrClosed.
func (l *listener) end() {
	l.ending.Store(true)
	until := time.Now()
	if refuseConnections(l.TCPListener) {
		until = until.Add(settling)
	}
	_ = l.SetDeadline(until) // it fails only if the listener is closed already
}
