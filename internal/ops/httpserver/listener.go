package httpserver

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// listener closes without losing connections. Closing an ordinary listener resets the
// connections that are established but not accepted yet, along with their requests. This
// one first stops new connections, then accepts the waiting ones, and only then closes.
type listener struct {
	*net.TCPListener
	ending atomic.Bool
	ended  bool       // no more can come; like rest, used only by the accepting goroutine
	rest   []net.Conn // accepted but not returned yet
}

// settling is how long connections that are being established when the shutdown begins may
// take.
const settling = 250 * time.Millisecond

func listen(addr string) (*listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // refuseConnections doesn't work with it
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &listener{TCPListener: l.(*net.TCPListener)}, nil
}

// Accept returns the next connection, or net.ErrClosed after the last.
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

// end makes Accept return the remaining connections, and then an error.
func (l *listener) end() {
	l.ending.Store(true)
	until := time.Now()
	if refuseConnections(l.TCPListener) {
		until = until.Add(settling)
	}
	_ = l.SetDeadline(until) // it fails only if the listener is closed already
}
