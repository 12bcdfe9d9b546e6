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

// hijacked tracks the connections that handlers have taken over, such as WebSockets, because
// http.Server no longer tracks them.
type hijacked struct {
	// ending is cancelled during the shutdown, to make the handlers of upgrade requests return.
	ending context.Context
	end    context.CancelCauseFunc

	mu       sync.Mutex
	conns    []net.Conn // hijacked connections, some of which may already be closed
	pruneAt  int
	handlers int // number of running handlers of upgrade requests
}

const (
	// readGrace is how long a hijacked connection may still be read after the shutdown has
	// cancelled its request's context.
	readGrace = time.Second
	// pollEvery is how often a shutdown checks whether the hijacked connections are closed. It has
	// to poll, because closing a net.Conn triggers no notification.
	pollEvery = 20 * time.Millisecond
)

// isUpgrade reports whether r asks to switch to another protocol, such as WebSocket. An upgrade to
// h2c doesn't count, because the server ignores it.
func isUpgrade(r *http.Request) bool {
	upgrade := r.Header.Get("Upgrade")
	return upgrade != "" && upgrade != "h2c"
}

// serve passes an upgrade request to next, with a context that is cancelled when the server shuts
// down.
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
	// Pruning only when the slice has doubled keeps the amortised cost per connection constant.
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

// open returns the hijacked connections that are still open, and the number of handlers that are
// still serving upgrade requests, such as WebSockets.
func (h *hijacked) open() (conns []net.Conn, handlers int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, isClosed)
	return slices.Clone(h.conns), h.handlers
}

// drain waits until the upgrade handlers have returned and closed their connections. From the time
// readsEnd on, reads fail but writes still work, so a handler that ignores its context notices the
// shutdown and can send a final message. If ctx is done first, drain closes the remaining
// connections, and returns their number.
func (h *hijacked) drain(ctx context.Context, readsEnd time.Time) int {
	if InterruptReads(ctx, readsEnd, h.open) {
		return 0
	}
	return h.close()
}

// InterruptReads waits until open reports neither connections nor running handlers, and returns
// true. It returns false if ctx is done first. From the time readsEnd on, it keeps making the reads
// on the open connections fail, while their writes still work.
func InterruptReads(ctx context.Context, readsEnd time.Time, open func() (conns []net.Conn, handlers int)) bool {
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for {
		conns, handlers := open()
		if len(conns)+handlers == 0 {
			return true
		}
		for _, conn := range conns {
			if !time.Now().Before(readsEnd) { // repeated, because a handler may set its own deadline
				_ = conn.SetReadDeadline(readsEnd)
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return false
		}
	}
}

// close closes all hijacked connections that are still open, and returns their number.
func (h *hijacked) close() int {
	conns, _ := h.open()
	for _, conn := range conns {
		_ = conn.Close()
	}
	return len(conns)
}
