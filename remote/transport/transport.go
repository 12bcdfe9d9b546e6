package transport

import (
	"crypto/x509"
	"net/netip"
)

// Transport carries streams of bytes between addresses.
//
// Remoting has no I/O goroutines of its own: it does its work, without blocking, inside calls from
// the transport, from timers and from senders. A transport may invoke the callbacks from any
// goroutine. The callbacks call back into the transport, so it must not invoke them while holding a
// lock that its own methods acquire.
type Transport interface {
	// Listen binds addr, a "host:port", and passes each incoming connection to accept. Port 0
	// selects a free port. Listen may be called more than once.
	Listen(addr string, accept func(Conn)) (Listener, error)
	// Dial starts to connect to addr, and later calls done exactly once, with the connection or an
	// error. It never calls done synchronously. An attempt times out within seconds. Calling cancel
	// aborts the attempt, so that done receives an error; once done has been called, cancel does
	// nothing.
	Dial(addr string, done func(Conn, error)) (cancel func())
}

// Listener accepts connections.
type Listener interface {
	// Addr returns the bound address, including the actual port.
	Addr() string
	// Close stops accepting connections. Those already accepted stay open.
	Close()
}

// Conn is a bidirectional byte stream between two nodes. It transfers nothing before Start. Its
// methods never block, and may be called from any goroutine, from within the handler, and after the
// connection has closed.
type Conn interface {
	// Start sets the handler, and starts to call its methods. Start is called once, soon after
	// Listen or Dial has delivered the connection.
	Start(h Handler)
	// Flush announces that the handler has bytes to write. The transport calls Outgoing
	// soon, never inside Flush; several calls before that count as one. Flush is cheap and
	// may be called under a lock.
	Flush()
	// Close closes the connection immediately. The bytes from the latest call of Handler.Outgoing
	// may be lost. The transport then calls Handler.Closed, but never from within Close, and not
	// before Start has been called.
	Close()
	// Peer returns the network address of the other end, for logs and per-host limits.
	Peer() string
}

// InlineConn is implemented by a [Conn] that can write on the caller's goroutine.
type InlineConn interface {
	// FlushInline is like Flush, but calls Outgoing itself and writes as much as it can
	// without waiting. The caller must not hold a lock that the handler takes.
	FlushInline()
}

// YieldingConn is implemented by a [Conn] whose reading goroutine can yield the processor, so that
// the actors that it has woken can run.
type YieldingConn interface {
	// Yield lets other goroutines run. It is called inside Data.
	Yield()
}

// LifelineConn is implemented by a [Conn] that can serve as a lifeline, whose orderly close proves
// that the process at the other end has exited. A Conn that wraps another Conn should implement
// LifelineConn only if it never closes the stream by other means.
type LifelineConn interface {
	// MakeLifeline turns the connection into a lifeline, and returns the "host:port" of both ends,
	// as this end sees them. It returns empty strings if the connection can't be a lifeline, which
	// includes the case that it may pass through a proxy that preserves addresses and ports.
	// Otherwise, two rules hold from then on:
	//
	//   - Whenever a running process closes the connection, for any reason, the other end sees a
	//     reset.
	//   - Handler.Closed receives an error that matches io.EOF only for an orderly close that
	//     wasn't announced, for example by TLS. That is how an operating system closes the sockets
	//     of a process that has exited.
	MakeLifeline() (local, remote string)
}

// SocketConn is implemented by a [Conn] that is a TCP socket of this machine. A node without a secret
// or TLS needs it to keep other users out, so a Conn that wraps another Conn should pass it on.
type SocketConn interface {
	// SocketAddrs returns the addresses of both ends, as the operating system reports them.
	SocketAddrs() (local, remote netip.AddrPort)
}

// SecureTransport is implemented by a [Transport] that can encrypt.
type SecureTransport interface {
	// Secure reports whether the transport encrypts its connections and authenticates the peers. If
	// so, every connection must be a [SecureConn], and remoting refuses any other.
	Secure() bool
}

// SecureConn is an encrypted [Conn] to an authenticated peer. Its methods may only be called once
// Handler.Data has been called.
type SecureConn interface {
	// ChannelBinding returns bytes that are equal at both ends of this connection and differ for
	// every other connection, like those of the TLS exporter (RFC 9266).
	ChannelBinding() []byte
	// VerifyAddr returns an error unless the peer's credentials are valid for the address addr.
	VerifyAddr(addr string) error
}

// CertifiedConn is implemented by a [SecureConn] whose other end has sent a certificate.
type CertifiedConn interface {
	// Certificate returns the verified certificate of the other end.
	Certificate() *x509.Certificate
	// Revalidate returns an error if a new handshake would refuse the peer's certificate, for
	// example because it has since expired or been revoked.
	Revalidate() error
}

// Handler receives the callbacks of one connection; remoting implements it. Calls of Data don't
// overlap each other, nor do calls of Outgoing. Closed is called once, after the last call of
// either has returned.
type Handler interface {
	// Data receives the incoming bytes in order, in pieces of any size. b is only valid during the
	// call. The transport reads nothing more while Data runs, which applies backpressure to the
	// sender. Data runs the application's decoders, which may call runtime.Goexit. In that case b
	// counts as handled, and the transport should continue on another goroutine.
	Data(b []byte)
	// Outgoing returns the next bytes to write, as non-empty slices. The transport must not modify
	// the bytes, but may modify the outer slice, as [net.Buffers] does. As soon as it has written
	// the bytes, it calls Outgoing again, and must no longer use the previous result. An empty
	// result means that there is nothing to write until the next Flush.
	Outgoing() [][]byte
	// Closed reports that the connection has ended, and why; err is nil if this side
	// called Close.
	Closed(err error)
}
