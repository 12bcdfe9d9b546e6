package httpserver

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// goodbyeTime is how long a shutdown leaves the reads of hijacked connections alone. WebSocket libraries
// drop a connection whose read has failed, so a handler that has just learned of the stop could no longer
// send a close frame.
const goodbyeTime = time.Second

// hijacked tracks the connections that handlers have taken over, such as WebSockets, because
// http.Server no longer tracks them.
type hijacked struct {
	// ending is cancelled late in the shutdown, and with it the contexts of the upgrade requests.
	ending context.Context
	end    context.CancelCauseFunc

	mu      sync.Mutex
	conns   []net.Conn // hijacked connections without their TLS, some of which may already be closed
	pruneAt int
	// upgrades has the connections on which the handler of an upgrade request is running. The value is
	// true once that handler has hijacked its connection.
	upgrades map[net.Conn]bool
	draining bool // the shutdown has begun to interrupt reads
}

func newHijacked() *hijacked {
	h := &hijacked{upgrades: map[net.Conn]bool{}}
	h.ending, h.end = context.WithCancelCause(context.Background())
	return h
}

// isUpgrade reports whether r asks to switch to another protocol, such as WebSocket. An upgrade to
// h2c doesn't count, because the server ignores it.
func isUpgrade(r *http.Request) bool {
	upgrade := r.Header.Get("Upgrade")
	return upgrade != "" && upgrade != "h2c"
}

// isTunnel reports whether r asks to turn its connection into a tunnel. A shutdown treats that like an
// upgrade.
func isTunnel(r *http.Request) bool { return r.Method == http.MethodConnect && r.ProtoMajor == 1 }

// origin is the connection on which a request has arrived.
type origin struct {
	conn net.Conn
	ctx  context.Context // the connection's context, which only the program can cancel
}

type originKey struct{}

func withOrigin(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, originKey{}, origin{conn, ctx})
}

// serve passes an upgrade request to next, with a context that a shutdown cancels only at its end.
func (h *hijacked) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	from, ok := r.Context().Value(originKey{}).(origin)
	if !ok { // the program has called the server's Handler itself
		next.ServeHTTP(w, r)
		return
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
	defer cancel(nil)
	defer context.AfterFunc(h.ending, func() { cancel(context.Cause(h.ending)) })()
	defer context.AfterFunc(from.ctx, func() { cancel(context.Cause(from.ctx)) })()
	// net/http cancels the request's context whenever the reader from Hijack fails. If the shutdown has
	// caused that failure, the cancellation would fail the work that the handler has already begun.
	defer context.AfterFunc(r.Context(), func() {
		if !h.interrupts(from.conn) {
			cancel(context.Cause(r.Context()))
		}
	})()
	h.beginUpgrade(from.conn)
	defer h.endUpgrade(from.conn)
	next.ServeHTTP(w, r.WithContext(ctx))
}

func (h *hijacked) beginUpgrade(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.upgrades[conn] = false
}

func (h *hijacked) endUpgrade(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.upgrades, conn)
}

// interrupts reports whether the shutdown makes the reads of conn fail.
func (h *hijacked) interrupts(conn net.Conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.draining && h.upgrades[conn]
}

// add records that a handler has hijacked conn.
func (h *hijacked) add(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, ok := h.upgrades[conn]; ok {
		h.upgrades[conn] = true
	}
	if hidesSocket(conn) {
		return
	}
	h.conns = append(h.conns, sockets.WithoutTLS(conn))
	// Pruning only when the slice has doubled keeps the amortised cost per connection constant.
	if len(h.conns) > h.pruneAt {
		h.conns = slices.DeleteFunc(h.conns, isClosed)
		h.pruneAt = 2 * len(h.conns)
	}
}

// hidesSocket reports whether conn is a wrapper from a program's own listener. Nothing reveals when such
// a connection is closed, so it is tracked only while the handler of its upgrade request runs.
func hidesSocket(conn net.Conn) bool {
	_, ok := sockets.WithoutTLS(conn).(syscall.Conn)
	return !ok
}

func isClosed(conn net.Conn) bool { return !sockets.Control(conn, func(int) {}) }

// open returns the hijacked connections that are still open, and the number of handlers that are
// still serving upgrade requests, such as WebSockets.
func (h *hijacked) open() (conns []net.Conn, handlers int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, isClosed)
	conns = slices.Clone(h.conns)
	for conn, isHijacked := range h.upgrades { //det:ok the connections are independent
		if isHijacked && hidesSocket(conn) {
			conns = append(conns, sockets.WithoutTLS(conn))
		}
	}
	return conns, len(h.upgrades)
}

// drain asks the upgrade handlers to return and to close their connections, and waits for that. Until
// finished is closed, further requests may hijack their connections. If grace passes or ctx is done
// first, drain closes the remaining connections, and returns their number.
func (h *hijacked) drain(ctx context.Context, grace time.Duration, finished <-chan struct{}) int {
	h.mu.Lock()
	h.draining = true
	h.mu.Unlock()
	if (sockets.Drain{Grace: grace, Notice: goodbyeTime, Open: h.open, Cancel: h.cancel, Arriving: finished}).Run(ctx) {
		return 0
	}
	return h.close()
}

func (h *hijacked) cancel() { h.end(http.ErrServerClosed) }

// close cancels the contexts of the upgrade requests, closes all hijacked connections that are still
// open, and returns their number.
func (h *hijacked) close() int {
	conns, _ := h.open()
	h.cancel()
	for _, conn := range conns {
		go func() { _ = conn.Close() }() // the Close of a wrapper may block
	}
	return len(conns)
}
