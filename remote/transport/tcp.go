package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// TCP is the transport for production. The zero value is ready to use. It runs two goroutines
// for each connection and one for each listener and each attempt to connect.
type TCP struct {
	// DialTimeout bounds one attempt to connect. Default 5 s.
	DialTimeout time.Duration
	// WriteTimeout is how long a write may be blocked, because the peer accepts no data, before the
	// connection is closed. Default 10 s.
	WriteTimeout time.Duration
	// Poll is how long a connection busy-polls for more input after data has arrived, before its
	// thread sleeps. Polling lowers the latency of closely spaced messages, because no thread has
	// to be woken. Default 0: up to 100 µs, as long as polls mostly succeed and no other connection
	// is receiving. A positive value polls unconditionally: each connection with traffic keeps a
	// processor busy for that long, which slows down machines with few processors. A negative value
	// disables polling. Poll only has an effect on Linux, and without TLS.
	Poll time.Duration
	// TLS encrypts all connections, and authenticates both ends. Default nil: the transport does
	// neither, but nodes with a shared secret do both themselves.
	TLS *TLS

	pollers pollGroup
}

// Validate returns an error that names the settings that are wrong.
func (t *TCP) Validate() error {
	if t.DialTimeout < 0 || t.WriteTimeout < 0 {
		return fmt.Errorf("TCP: DialTimeout %v, WriteTimeout %v: must not be negative; 0 is the default", t.DialTimeout, t.WriteTimeout)
	}
	return nil
}

// Secure reports whether TLS is set.
func (t *TCP) Secure() bool { return t.TLS != nil }

func (t *TCP) dialTimeout() time.Duration  { return cmp.Or(t.DialTimeout, 5*time.Second) }
func (t *TCP) writeTimeout() time.Duration { return cmp.Or(t.WriteTimeout, 10*time.Second) }

// keepAlive returns the TCP keep-alive settings, which detect a peer that vanishes while the
// connection is idle.
func (t *TCP) keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}
}

// Listen binds addr, and passes each incoming connection to accept. It fails if the address can't
// be bound, or the settings of t are invalid.
func (t *TCP) Listen(addr string, accept func(Conn)) (Listener, error) {
	if accept == nil {
		return nil, errors.New("listen: the function that accepts connections is nil")
	}
	if err := t.Validate(); err != nil {
		return nil, err
	}
	if t.TLS != nil {
		if err := t.TLS.validate(); err != nil {
			return nil, err
		}
	}
	lc := net.ListenConfig{KeepAliveConfig: t.keepAlive()}
	l, err := lc.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	listening, stop := context.WithCancel(context.Background())
	go func() {
		// A Listener has no way to report a failure, so the loop keeps trying after every error.
		for c, err := range sockets.Accept(listening, l) {
			if err == nil {
				accept(t.accepted(c))
			}
		}
	}()
	return &tcpListener{l: l, stop: stop}, nil
}

type tcpListener struct {
	l    net.Listener
	stop context.CancelFunc // ends the accept loop
}

func (l *tcpListener) Addr() string { return l.l.Addr().String() }

func (l *tcpListener) Close() {
	l.stop()
	_ = l.l.Close() // nothing to do about an error
}

// Dial connects to addr in the background, performs the TLS handshake if TLS is set, and passes the
// result to done. If done is nil, Dial does nothing.
func (t *TCP) Dial(addr string, done func(Conn, error)) (cancel func()) {
	return t.dial(addr, nil, done)
}

// dial implements Dial. If control isn't nil, it is applied to the socket before that connects.
func (t *TCP) dial(addr string, control func(_, _ string, raw syscall.RawConn) error, done func(Conn, error)) (cancel func()) {
	if done == nil {
		return func() {}
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		d := net.Dialer{Timeout: t.dialTimeout(), KeepAliveConfig: t.keepAlive(), Control: control}
		c, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			done(nil, err)
			return
		}
		conn, err := t.dialed(ctx, c, addr)
		if err != nil {
			_ = c.Close() // the handshake error is the one to report
			done(nil, err)
			return
		}
		done(conn, nil)
	}()
	return stop
}

func (t *TCP) dialed(ctx context.Context, c net.Conn, addr string) (Conn, error) {
	if t.TLS == nil {
		return t.newConn(c), nil
	}
	return clientConn(ctx, t.newConn(c), t.TLS, addr, t.dialTimeout())
}

func (t *TCP) accepted(c net.Conn) Conn {
	if t.TLS == nil {
		return t.newConn(c)
	}
	return serverConn(t.newConn(c), t.TLS, t.dialTimeout())
}

func (t *TCP) newConn(c net.Conn) *tcpConn {
	return newTCPConn(c, t.writeTimeout(), t.pollers.poller(t.Poll))
}
