package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// Server is an HTTP server that can be drained. Make one with [Start] or [Adopt].
type Server struct {
	http     *http.Server
	intake   intake
	conns    conns
	hijacked hijacked
	draining atomic.Bool
}

// intake is the source of a server's connections.
type intake interface {
	// addr returns the address on which the server listens, or nil if it doesn't yet.
	addr() net.Addr
	// drain lets connections arrive for the time drain, or until ctx ends. The requests then get the time grace.
	drain(ctx context.Context, drain, grace time.Duration)
	// finish ends the server once the open connections have their answers. It fails if ctx ends first.
	finish(ctx context.Context, server *http.Server, open *conns) error
	// close returns when the listener is closed. The http.Server is closed already.
	close()
}

// ownListener is the intake of a server that this package has bound.
type ownListener struct {
	listener *listener
	gate     *Gate
	accepted chan struct{} // closed when no more connections will be accepted
}

func (o ownListener) addr() net.Addr { return o.listener.Addr() }

func (o ownListener) drain(ctx context.Context, drain, _ time.Duration) {
	pause(ctx, drain)
	o.listener.end()
	o.gate.Lift()
	<-o.accepted
}

func (o ownListener) finish(ctx context.Context, server *http.Server, open *conns) error {
	_ = open.wait(ctx) // Shutdown reports the end of ctx
	return server.Shutdown(ctx)
}

func (o ownListener) close() {
	<-o.accepted
	_ = o.listener.Close() // ServeTLS leaves it open if it refuses the configuration
}

func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Start binds server.Addr and serves there, with TLS if the server has a TLSConfig, and within the port's limit
// for connections. The server must have a Handler. failed is called if the server stops accepting before [Server.Shutdown].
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

// newServer wraps the handler and the hooks of server, to follow its requests and connections.
func newServer(server *http.Server, from intake) *Server {
	s := &Server{http: server, intake: from, conns: conns{open: map[net.Conn]bool{}}}
	s.hijacked.ending, s.hijacked.end = context.WithCancelCause(context.Background())
	handler, observer := server.Handler, server.ConnState
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isUpgrade(r) { // its response needs the header Connection for itself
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
func (s *Server) Addr() net.Addr { return s.intake.addr() }

// IsLocal reports whether no other machine can reach the server.
func (s *Server) IsLocal() bool { return isLocal(s.Addr()) }

func isLocal(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return !ok || tcp.IP.IsLoopback()
}

// Shutdown ends the server. Call it once.
//
//  1. Every response closes its connection.
//  2. The server carries on for drain, so that load balancers and clients turn to other servers.
//  3. It accepts the connections that are already established, but no new ones. An adopted server just closes
//     its listeners.
//  4. It ends the contexts of upgrades, such as WebSockets. A second later, the reads of hijacked connections fail.
//  5. It waits until the requests in progress are answered and the hijacked connections are closed, for grace at
//     most or until ctx ends. It then closes the remaining connections, and returns an error if one had a request.
func (s *Server) Shutdown(ctx context.Context, drain, grace time.Duration) error {
	s.draining.Store(true)
	s.intake.drain(ctx, drain, grace)
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	fresh := time.AfterFunc(min(freshGrace, grace/2), s.conns.closeFresh)
	defer fresh.Stop()
	s.hijacked.end(http.ErrServerClosed)
	readsEnd := time.Now().Add(min(readGrace, grace/2))
	err := s.intake.finish(ctx, s.http, &s.conns)
	if cut := s.hijacked.drain(ctx, readsEnd); cut > 0 && s.http.ErrorLog != nil {
		s.http.ErrorLog.Printf("%d hijacked connections on %s were cut off after %v: close a connection when its request's context ends or a read fails",
			cut, s.Addr(), grace)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("requests on %s were cut off after %v: %w", s.Addr(), grace, err), s.http.Close())
	}
	return nil
}

// Close closes the listener and all connections at once.
func (s *Server) Close() {
	_ = s.http.Close()
	s.intake.close()
	s.hijacked.end(http.ErrServerClosed)
	s.hijacked.close()
}
