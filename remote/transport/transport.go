package transport

import "crypto/x509"

// Transport carries streams of bytes between addresses.
//
// Remoting never blocks and starts no goroutine: it does all its work inside calls of the
// transport, of timers and of senders. In return it may be called from any goroutine, and
// a transport must not call it while holding a lock that the methods here take.
type Transport interface {
	// Listen accepts connections at addr, "host:port" (port 0: any that is free), and
	// hands each to accept. It may be called more than once.
	Listen(addr string, accept func(Conn)) (Listener, error)
	// Dial opens a stream to addr and calls done exactly once, with the connection or
	// with the reason why there is none; never inside Dial itself. Attempts time out
	// within seconds. cancel ends one at once, which passes an error to done; after done
	// was called, it does nothing.
	Dial(addr string, done func(Conn, error)) (cancel func())
}

// Listener accepts connections.
type Listener interface {
	// Addr is the address bound, with the real port.
	Addr() string
	// Close stops accepting connections. Those already accepted stay open.
	Close()
}

// Conn is one stream of bytes between two nodes. It carries nothing before Start. Its methods
// never block and may be called from any goroutine, inside a handler, and after the end.
type Conn interface {
	// Start sets the handler and begins to call it. It is called once, soon after the
	// connection was handed over.
	Start(h Handler)
	// Flush announces that the handler has bytes to write. The transport calls Outgoing
	// soon, never inside Flush; several calls before that count as one. Flush is cheap and
	// may be called under a lock.
	Flush()
	// Close ends the connection at once. Bytes may be lost if the transport hasn't asked
	// for more since it got them (see Handler.Outgoing). The transport then calls
	// Handler.Closed, never inside Close; if Start hasn't been called yet, after Start.
	Close()
	// Peer names the other end, for logs.
	Peer() string
}

// InlineConn is implemented by a [Conn] that can write on the caller's goroutine.
type InlineConn interface {
	// FlushInline is like Flush, but calls Outgoing itself and writes as much as it can
	// without waiting. The caller must not hold a lock that the handler takes.
	FlushInline()
}

// YieldingConn is implemented by a [Conn] that calls Data on a goroutine whose processor
// other goroutines may be waiting for.
type YieldingConn interface {
	// Yield lets other goroutines run. It is called inside Data.
	Yield()
}

// LifelineConn is implemented by a [Conn] whose end can prove that the process at the other end has ended.
// A Conn that wraps another Conn should implement LifelineConn only if it never ends the stream by other means.
type LifelineConn interface {
	// MakeLifeline returns the "host:port" of both ends, as this end sees them, or empty strings if this
	// connection can't be a lifeline. Otherwise two rules hold after the call.
	// Whenever a running process ends the connection, for whatever reason, the other end sees a reset.
	// And Handler.Closed gets an error that matches io.EOF only for an orderly end of the stream that
	// nothing has announced, which is how an operating system closes the sockets of an ended process.
	MakeLifeline() (local, remote string)
}

// SecureTransport is implemented by a [Transport] that can encrypt.
type SecureTransport interface {
	// Secure reports whether connections are encrypted and the other end has proved who
	// it is. Then every connection is a [SecureConn].
	Secure() bool
}

// SecureConn is an encrypted [Conn] whose other end has proved who it is. Its methods may
// only be called after the first Data.
type SecureConn interface {
	// ChannelBinding returns bytes that are the same at both ends and different on every
	// other connection, as the TLS exporter makes them (RFC 9266).
	ChannelBinding() []byte
	// VerifyAddr returns an error unless the other end may call itself addr.
	VerifyAddr(addr string) error
}

// CertifiedConn is implemented by a [SecureConn] whose other end has sent a certificate.
type CertifiedConn interface {
	// Certificate returns the verified certificate of the other end.
	Certificate() *x509.Certificate
	// Revalidate returns an error if the certificate would be refused now.
	Revalidate() error
}

// Handler is the side of a connection that remoting implements. Calls of Data don't
// overlap each other, nor do calls of Outgoing. Closed is called once, after the last
// call of either has returned.
type Handler interface {
	// Data receives bytes in order, in pieces of any size. They are valid during the call
	// only. Nothing more is read while Data runs: that is the back-pressure on the
	// sender. Data runs the application's decoders, which may call runtime.Goexit. The bytes
	// count as handled then, and the transport should continue on another goroutine.
	Data(b []byte)
	// Outgoing returns the bytes to write next, in non-empty pieces. The transport must
	// not change the bytes; it may change the slice of pieces as [net.Buffers] does. It
	// calls Outgoing again as soon as they have been handed to the network, and is done
	// with both by then. No pieces mean that there is nothing more until the next Flush.
	Outgoing() [][]byte
	// Closed reports that the connection has ended, and why; err is nil if this side
	// called Close.
	Closed(err error)
}
