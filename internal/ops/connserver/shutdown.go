package connserver

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

const (
	// closeReadAfter is how long a shutdown relies on read deadlines alone. They come first because
	// closing the reading half reports io.EOF, which a handler could mistake for the regular end of
	// the client's data.
	closeReadAfter = time.Second
	// reportWithin is the time that a shutdown keeps for closing the connections and reporting that.
	// Once the phase has timed out, the node no longer waits for the report.
	reportWithin = 100 * time.Millisecond
)

// shutdown is the server's stop task. It keeps accepting for the drain time, closes the listener,
// and asks the handlers to return. After the grace time, it cuts off those that haven't.
func (s *Server) shutdown(ctx context.Context) error {
	drain, grace := s.cfg.StopTimes(httpserver.IsLocal(s.cfg.Listener.Addr()))
	s.mu.Lock()
	if !s.started {
		drain = 0 // no load balancer sends clients to a node that has never been ready
	}
	s.mu.Unlock()
	if deadline, ok := ctx.Deadline(); ok {
		drain, grace = fit(drain, grace, deadline.Sub(s.sys.Clock().Now()))
	}
	httpserver.Pause(ctx, drain)

	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	for _, conn := range s.cancel() {
		s.abortHandshake(conn)
	}
	closeReads := time.AfterFunc(min(closeReadAfter, grace/2), s.closeReads)
	defer closeReads.Stop()
	if httpserver.InterruptReads(ctx, time.Now(), s.running) {
		return nil
	}
	if cut := s.close(); cut > 0 {
		s.cfg.Fail(fmt.Errorf("%d connections on %s were cut off after %v: return from the handler when its context ends or a read fails, "+
			"and give its writes a deadline; if it needs more time, raise http.grace and system.stopBudget", cut, s.name, grace.Round(time.Millisecond)))
	}
	return nil
}

// fit shortens drain and grace so that a shutdown ends within the time left. If both don't fit,
// draining gets at most half of the time, because the handlers would otherwise have none to finish.
func fit(drain, grace, left time.Duration) (time.Duration, time.Duration) {
	left = max(left, 0)
	left -= min(reportWithin, left/10)
	drain = min(drain, max(left-grace, left/2))
	return drain, min(grace, left-drain)
}

// cancel closes the listener, cancels the contexts of all handlers, and returns their connections.
func (s *Server) cancel() []net.Conn {
	s.stopListening()
	s.closeListener.Do(func() { _ = s.cfg.Listener.Close() })
	s.mu.Lock()
	var cancels []context.CancelCauseFunc
	for entry := s.open.Front(); entry != nil; entry = entry.Next() {
		cancels = append(cancels, entry.Value.(*connection).cancel)
	}
	s.mu.Unlock()
	for _, cancel := range cancels {
		cancel(actor.ErrStopped)
	}
	conns, _ := s.running()
	return conns
}

// running returns the connections whose handlers are running, and the number of goroutines that are
// still serving or closing a connection.
func (s *Server) running() (conns []net.Conn, goroutines int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for entry := s.open.Front(); entry != nil; entry = entry.Next() {
		conns = append(conns, entry.Value.(*connection).conn)
	}
	return conns, s.goroutines
}

// abortHandshake closes conn if its TLS handshake is unfinished. A read deadline isn't enough,
// because a handshake may be blocked in a write. The server must have stopped listening.
func (s *Server) abortHandshake(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		// With a cancelled context, this closes the socket unless the handshake is complete. It may
		// have to wait for a handshake that the handler has begun, so it gets its own goroutine.
		go func() { _ = secure.HandshakeContext(s.listening) }()
	}
}

// closeReads closes the reading half of each connection that has one. Unlike a deadline, that can't
// be undone by a handler that sets a new deadline and reads again.
func (s *Server) closeReads() {
	conns, _ := s.running()
	for _, conn := range conns {
		if half, ok := httpserver.WithoutTLS(conn).(interface{ CloseRead() error }); ok {
			_ = half.CloseRead()
		}
	}
}

// close closes the listener and all connections, and returns the number of handlers that were still
// running. It waits for no connection, because the Close of a wrapper around TLS may block.
func (s *Server) close() int {
	conns := s.cancel()
	for _, conn := range conns {
		go func() { _ = httpserver.WithoutTLS(conn).Close() }()
	}
	return len(conns)
}
