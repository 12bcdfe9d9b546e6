package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"
)

// hijacked tracks the connections that handlers have taken over, such as WebSockets. http.Server forgets them.
type hijacked struct {
	// ending ends when the handlers of upgrades must return.
	ending context.Context
	end    context.CancelCauseFunc

	mu       sync.Mutex
	conns    []net.Conn // may include closed ones
	pruneAt  int
	handlers int // of upgrades
}

const (
	// readGrace is how long a hijacked connection may still read after its request's context has ended.
	readGrace = time.Second
	// pollEvery is how often a shutdown looks for closed connections. A connection reports its Close to nobody.
	pollEvery = 20 * time.Millisecond
)

// isUpgrade reports whether a request asks for another protocol. The server ignores h2c.
func isUpgrade(r *http.Request) bool {
	upgrade := r.Header.Get("Upgrade")
	return upgrade != "" && upgrade != "h2c"
}

// serve passes an upgrade to next, with a context that ends at the shutdown.
func (h *hijacked) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	defer context.AfterFunc(h.ending, func() { cancel(context.Cause(h.ending)) })()
	h.addHandlers(1)
	defer h.addHandlers(-1)
	next.ServeHTTP(w, r.WithContext(ctx))
}

func (h *hijacked) addHandlers(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handlers += n
}

func (h *hijacked) add(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = append(h.conns, conn)
	if len(h.conns) > h.pruneAt {
		h.conns = slices.DeleteFunc(h.conns, isClosed)
		h.pruneAt = 2 * len(h.conns)
	}
}

func isClosed(conn net.Conn) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// open returns the open connections, and the number of running handlers.
func (h *hijacked) open() (conns []net.Conn, handlers int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, isClosed)
	return slices.Clone(h.conns), h.handlers
}

// drain waits until the handlers have returned and closed their connections, or ctx ends. From readsEnd on, reads fail, so
// that a handler that ignores its context can still say goodbye. drain returns the number of connections that it had to close.
func (h *hijacked) drain(ctx context.Context, readsEnd time.Time) int {
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for {
		conns, handlers := h.open()
		if len(conns)+handlers == 0 {
			return 0
		}
		for _, conn := range conns {
			if !time.Now().Before(readsEnd) { // repeated, because a handler may set its own deadline
				_ = conn.SetReadDeadline(readsEnd)
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return h.close()
		}
	}
}

// close closes the open connections, and returns their number.
func (h *hijacked) close() int {
	conns, _ := h.open()
	for _, conn := range conns {
		_ = conn.Close()
	}
	return len(conns)
}
