package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// Server is an HTTP server that can be drained. Create one with [Start] or [Adopt].
type Server struct {
	http       *http.Server
	connSource connSource
	conns      conns
	hijacked   *hijacked
	draining   atomic.Bool
}

// connSource is the source of a server's connections: either a listener that this package opened,
// or the listeners of an adopted server.
type connSource interface {
	// addr returns the address on which the server listens, or nil if it doesn't yet.
	addr() net.Addr
	// drain blocks while the server continues to accept connections, for the duration drain or
	// until ctx is done.
	drain(ctx context.Context, drain time.Duration)
	// finish shuts server down once the requests on the open connections have been answered. It
	// returns an error if ctx is done first.
	finish(ctx context.Context, server *http.Server, open *conns) error
	// close blocks until the listener is closed. The caller has already closed the http.Server.
	close()
}

// ownListener is the connSource of a server whose port [Start] has opened.
type ownListener struct {
	listener *listener
	gate     *Gate
	accepted chan struct{} // closed when no more connections will be accepted
}

func (o ownListener) addr() net.Addr { return o.listener.Addr() }

func (o ownListener) drain(ctx context.Context, drain time.Duration) {
	sockets.Pause(ctx, drain)
	o.listener.end()
	// Accept may be blocked at the connection limit, and must get through the remaining
	// connections.
	o.gate.Lift()
	<-o.accepted
}

func (o ownListener) finish(ctx context.Context, server *http.Server, open *conns) error {
	_ = open.wait(ctx) // if ctx is done, Shutdown reports that
	return server.Shutdown(ctx)
}

func (o ownListener) close() {
	<-o.accepted
	_ = o.listener.Close() // ServeTLS leaves the listener open if the TLS config is invalid
}

// Start binds server.Addr and serves on it in the background, within the connection limit of port.
// It uses TLS if the server has a TLSConfig. The server must have a Handler. failed is called if
// the server stops accepting connections before [Server.Shutdown].
func Start(server *http.Server, port *Port, failed func(error)) (*Server, error) {
	l, err := listen(server.Addr)
	if err != nil {
		return nil, err
	}
	own := ownListener{listener: l, gate: port.Guard(server), accepted: make(chan struct{})}
	s := newServer(server, own)
	go func() {
		defer close(own.accepted)
		if err := s.serve(own.gate.Listener(l)); !errors.Is(err, http.ErrServerClosed) && !l.ending.Load() {
			failed(fmt.Errorf("serve HTTP on %s: %w", s.Addr(), err))
		}
	}()
	return s, nil
}

// newServer returns a Server that wraps the handler and the hooks of server, in order to track its
// requests and connections.
func newServer(server *http.Server, from connSource) *Server {
	s := &Server{http: server, connSource: from, conns: conns{open: map[net.Conn]bool{}}, hijacked: newHijacked()}
	handler, extend, observer := server.Handler, server.ConnContext, server.ConnState
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if extend != nil {
			ctx = extend(ctx, conn)
		}
		return context.WithValue(withOrigin(ctx, conn), sendQueueKey{}, &sendQueue{conn: conn})
	}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor > 1 {
			if q, ok := r.Context().Value(sendQueueKey{}).(*sendQueue); ok {
				q.add(1, 0)
				defer q.add(-1, 0)
			}
		}
		if isUpgrade(r) || isTunnel(r) { // the response must have "Connection: Upgrade", not "close"
			s.hijacked.serve(w, r, handler)
			return
		}
		if s.draining.Load() {
			w.Header().Set("Connection", "close")
		}
		handler.ServeHTTP(w, r)
	})
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateHijacked {
			s.hijacked.add(conn)
		}
		s.conns.follow(conn, state)
		if observer != nil {
			observer(conn, state)
		}
	}
	return s
}

func (s *Server) serve(l net.Listener) error {
	if s.http.TLSConfig != nil {
		return s.http.ServeTLS(l, "", "")
	}
	return s.http.Serve(l)
}

// Addr returns the bound address, or nil for an adopted server that hasn't begun to serve.
func (s *Server) Addr() net.Addr { return s.connSource.addr() }

// IsLocal reports whether no other machine can reach the server.
func (s *Server) IsLocal() bool { return sockets.IsLocal(s.Addr()) }

// Shutdown stops the server gracefully, in these steps. It shortens drain and grace if the
// deadline of ctx is too close for both. Call it only once.
//
//  1. From the start, every response has the header "Connection: close".
//  2. The server continues to serve for the duration drain, so that load balancers and clients can
//     switch to other servers.
//  3. It accepts the connections that are already established, but no new ones. An adopted server
//     just closes its listeners.
//  4. It ends the reads of hijacked connections, such as WebSockets, and later cancels the contexts
//     of their handlers; see [sockets.Drain].
//  5. It waits until the requests in progress are answered and the hijacked connections are closed,
//     but at most for the duration grace or until ctx is done. It then closes the remaining
//     connections, and returns an error if that interrupted a request.
func (s *Server) Shutdown(ctx context.Context, drain, grace time.Duration) error {
	s.draining.Store(true)
	drain, grace = sockets.Fit(ctx, drain, grace)
	s.connSource.drain(ctx, drain)
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	fresh := time.AfterFunc(min(freshGrace, grace/2), s.conns.closeFresh)
	defer fresh.Stop()
	// Both kinds of connections drain together, so that a slow request doesn't use up the time of the
	// hijacked ones.
	var err error
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		err = s.connSource.finish(ctx, s.http, &s.conns)
	}()
	if cut := s.hijacked.drain(ctx, grace, finished); cut > 0 && s.http.ErrorLog != nil {
		s.http.ErrorLog.Printf("%d hijacked connections on %s were cut off after %v: close a connection when its request's context ends or a read fails",
			cut, s.Addr(), grace.Round(time.Millisecond))
	}
	<-finished
	if err != nil {
		return errors.Join(fmt.Errorf("requests on %s were cut off after %v: %w", s.Addr(), grace.Round(time.Millisecond), err), s.http.Close())
	}
	return nil
}

// Close closes the listener and all connections at once.
func (s *Server) Close() {
	_ = s.http.Close()
	s.connSource.close()
	s.hijacked.close()
}

// ListenError marks an error that concerns the address of a server: the address is malformed, or
// can't be bound. A caller that knows where the address came from can then name that source.
type ListenError struct{ Cause error }

// Error returns the message of the cause.
func (e ListenError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e ListenError) Unwrap() error { return e.Cause }
