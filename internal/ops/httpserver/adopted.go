package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// Adopt adds draining to an http.Server whose listeners the program opens itself. The server must
// have a Handler, and must not have started serving.
func Adopt(server *http.Server) *Server {
	f := &foreignListeners{}
	f.shutDown, f.noteShutDown = context.WithCancel(context.Background())
	server.RegisterOnShutdown(f.noteShutDown)
	// BaseContext is the only hook through which http.Server reveals its listeners.
	base := server.BaseContext
	server.BaseContext = func(l net.Listener) context.Context {
		f.add(l)
		if base == nil {
			return context.Background()
		}
		return base(l)
	}
	return newServer(server, f)
}

// foreignListeners implements connSource for an http.Server that was passed to [Adopt], and whose
// listeners the program opens itself.
type foreignListeners struct {
	shutDown     context.Context // cancelled when Shutdown is called on the http.Server
	noteShutDown func()

	mu     sync.Mutex // guards foreignListeners.widest, the recorded listener address
	widest net.Addr   // a listener's address, preferring one that isn't loopback
}

func (f *foreignListeners) add(l net.Listener) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if sockets.IsLocal(f.widest) {
		f.widest = l.Addr()
	}
}

func (f *foreignListeners) addr() net.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.widest
}

// drain waits for the duration drain, or until the program shuts the server down.
func (f *foreignListeners) drain(ctx context.Context, drain time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.shutDown, cancel)()
	sockets.Pause(ctx, drain)
}

// finish shuts the server down, and waits for its requests. If the program has already called
// Shutdown, finish only waits, because a second call would run the program's shutdown hooks again.
func (f *foreignListeners) finish(ctx context.Context, server *http.Server, open *conns) error {
	if f.shutDown.Err() != nil {
		return open.wait(ctx)
	}
	return server.Shutdown(ctx)
}

func (f *foreignListeners) close() {}
