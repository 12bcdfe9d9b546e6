package tlslayer

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/remote/transport"
)

// errCloseNotify replaces the io.EOF with which package tls reports an alert. Only a running process
// sends one, whereas io.EOF on a lifeline counts as proof of death.
var errCloseNotify = errors.New("the other end has announced the end of TLS")

// The phases of a layer's output, in their order.
const (
	passing     int32 = iota // the handler's bytes pass unchanged
	lastPlain                // the handler's next bytes pass unchanged, and announce the switch
	handshaking              // the handler's bytes wait
	encrypted
)

// minRead is the least free space in the buffer for one read from TLS.
const minRead = 512

// Layer is a transport.Handler that can encrypt the bytes of another one. Accept, Connect and Binding
// may only be called inside that handler's Data.
type Layer struct {
	cfg   *Config
	conn  transport.Conn
	inner transport.Handler

	// phase also publishes tls and pipe, which are set before it leaves passing, to Outgoing.
	phase   atomic.Int32
	tls     *tls.Conn
	pipe    *pipe
	failure atomic.Pointer[error] // why the layer has closed the connection
	pieces  [1][]byte             // reusable result of Outgoing

	// handshake is the TLS handshake while it is in progress. This field and those below it are only
	// used by Data and Closed.
	handshake *handshake
	ready     func() // called when the handshake has succeeded; may be nil
	binding   []byte
	plain     []byte // reusable buffer for decrypted bytes
}

// New returns the handler with which to start conn, in place of inner.
func New(cfg *Config, conn transport.Conn, inner transport.Handler) *Layer {
	return &Layer{cfg: cfg, conn: conn, inner: inner}
}

// Accept switches to TLS as the server. All further input must be TLS. The next bytes that the
// handler writes are the last in plain text, and must tell the other end to call Connect.
func (l *Layer) Accept() { l.begin(tls.Server, lastPlain) }

// Connect switches to TLS as the client, in both directions. When the TLS handshake has succeeded,
// the layer calls ready, at a time at which it could also call the handler's Data.
func (l *Layer) Connect(ready func()) {
	l.ready = ready
	l.begin(tls.Client, handshaking)
	l.shake()
}

func (l *Layer) begin(side func(net.Conn, *tls.Config) *tls.Conn, phase int32) {
	l.pipe = newPipe()
	l.tls = side(l.pipe, l.cfg.tls)
	l.handshake = newHandshake(l.tls, l.pipe)
	l.phase.Store(phase)
}

// Binding returns bytes that are equal at both ends of the TLS session, and differ for every other
// session. It returns nil until the TLS handshake has succeeded.
func (l *Layer) Binding() []byte { return l.binding }

// Data implements transport.Handler.
func (l *Layer) Data(b []byte) {
	switch {
	case l.tls == nil:
		l.inner.Data(b)
		return
	case l.failure.Load() != nil:
		return
	}
	l.pipe.input = b
	if l.handshake != nil && !l.shake() {
		return
	}
	// The handler gets all records in one call, because it batches its work by calls, and because it
	// may call runtime.Goexit.
	if plain := l.decrypt(); len(plain) > 0 {
		l.inner.Data(plain)
	}
}

// shake continues the TLS handshake with the input that has arrived, and reports whether it has
// succeeded.
func (l *Layer) shake() bool {
	p := l.handshake.step()
	if !p.done {
		l.conn.Flush()
		return false
	}
	l.handshake.end()
	l.handshake, l.pipe.await = nil, nil
	if p.err == nil {
		state := l.tls.ConnectionState()
		l.binding, p.err = state.ExportKeyingMaterial(exporterLabel, nil, 32)
	}
	if p.err != nil {
		l.fail(fmt.Errorf("%w: %v", transport.ErrTLS, p.err)) // not %w, because p.err may be io.EOF
		return false
	}
	l.pipe.allowWrites(false)
	l.phase.Store(encrypted)
	if l.ready != nil {
		l.ready()
	}
	l.conn.Flush()
	return true
}

// decrypt returns the content of all complete records that have arrived.
func (l *Layer) decrypt() []byte {
	l.plain = l.plain[:0]
	for {
		l.plain = slices.Grow(l.plain, minRead)
		n, err := l.tls.Read(l.plain[len(l.plain):cap(l.plain)])
		l.plain = l.plain[:len(l.plain)+n]
		switch err {
		case nil:
			continue
		case os.ErrDeadlineExceeded: // the pipe is empty
		case io.EOF:
			l.fail(errCloseNotify)
		default:
			l.fail(err)
		}
		return l.plain
	}
}

// Outgoing implements transport.Handler.
func (l *Layer) Outgoing() [][]byte {
	switch l.phase.Load() {
	case passing, lastPlain:
		pieces := l.inner.Outgoing()
		// Accept may have been called since the phase was read.
		if len(pieces) > 0 {
			l.phase.CompareAndSwap(lastPlain, handshaking)
		}
		return pieces
	case encrypted:
		if err := l.encrypt(l.inner.Outgoing()); err != nil {
			l.fail(err)
			return nil
		}
	}
	l.pieces[0] = l.pipe.take()
	if len(l.pieces[0]) == 0 {
		return nil
	}
	return l.pieces[:]
}

func (l *Layer) encrypt(pieces [][]byte) error {
	if len(pieces) == 0 {
		return nil
	}
	l.pipe.allowWrites(true)
	defer l.pipe.allowWrites(false)
	for _, b := range pieces {
		if _, err := l.tls.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// fail closes the connection, and records the first reason for Closed.
func (l *Layer) fail(err error) {
	l.failure.CompareAndSwap(nil, &err)
	l.conn.Close()
}

// Closed implements transport.Handler.
func (l *Layer) Closed(err error) {
	switch failure := l.failure.Load(); {
	case l.handshake != nil:
		l.Abandon()
	case failure != nil:
		err = *failure
	case l.tls != nil && errors.Is(err, io.EOF):
		// Only package tls knows whether the connection has ended in the middle of a record.
		l.pipe.dry = io.EOF
		_, err = l.tls.Read(make([]byte, 1))
	}
	l.inner.Closed(err)
}

// Abandon releases the goroutine of an unfinished TLS handshake, without telling the handler. The
// simulator calls it instead of Closed when it kills a process.
func (l *Layer) Abandon() {
	if l.handshake != nil {
		l.handshake.end()
		l.handshake = nil
	}
}
