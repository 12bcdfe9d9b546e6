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

// Server serves HTTP on a listener. Make one with [Start].
type Server struct {
	listener *listener
	gate     *Gate
	http     *http.Server
	accepted chan struct{} // closed when no more connections will be accepted
	conns    conns
	hijacked hijacked
	draining atomic.Bool
}

// Start binds server.Addr and serves there, with TLS if the server has a TLSConfig, and within the port's limit
// for connections. The server must have a Handler. failed is called if the server stops accepting before [Server.Shutdown].
func Start(server *http.Server, port *Port, failed func(error)) (*Server, error) {
	l, err := listen(server.Addr)
	if err != nil {
		return nil, err
	}
	s := &Server{listener: l, gate: port.Guard(server), http: server, accepted: make(chan struct{}), conns: conns{open: map[net.Conn]bool{}}}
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
	go func() {
		defer close(s.accepted)
		if err := s.serve(); !errors.Is(err, http.ErrServerClosed) && !l.ending.Load() {
			failed(fmt.Errorf("serve HTTP on %s: %w", s.Addr(), err))
		}
	}()
	return s, nil
}

func (s *Server) serve() error {
	if s.http.TLSConfig != nil {
		return s.http.ServeTLS(s.gate.Listener(s.listener), "", "")
	}
	return s.http.Serve(s.gate.Listener(s.listener))
}

// Addr returns the bound address.
func (s *Server) Addr() *net.TCPAddr { return s.listener.Addr().(*net.TCPAddr) }

// Shutdown ends the server. Call it once.
//
//  1. Every response closes its connection.
//  2. The server carries on for drain, so that load balancers and clients turn to other servers.
//  3. It accepts the connections that are already established, but no new ones.
//  4. It ends the contexts of upgrades, such as WebSockets. A second later, the reads of hijacked connections fail.
//  5. It waits until the requests in progress are answered and the hijacked connections are closed, for grace at
//     most or until ctx ends. It then closes the remaining connections, and returns an error if one had a request.
func (s *Server) Shutdown(ctx context.Context, drain, grace time.Duration) error {
	s.draining.Store(true)
	pause := time.NewTimer(drain)
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-ctx.Done():
	}
	s.listener.end()
	s.gate.Lift()
	<-s.accepted
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	fresh := time.AfterFunc(min(freshGrace, grace/2), s.conns.closeFresh)
	defer fresh.Stop()
	s.hijacked.end(http.ErrServerClosed)
	readsEnd := time.Now().Add(min(readGrace, grace/2))
	select {
	case <-s.conns.done():
	case <-ctx.Done():
	}
	err := s.http.Shutdown(ctx)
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
	<-s.accepted
	s.hijacked.end(http.ErrServerClosed)
	s.hijacked.close()
	_ = s.listener.Close() // ServeTLS leaves it open if it refuses the configuration
}
