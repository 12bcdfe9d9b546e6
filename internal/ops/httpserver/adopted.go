package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// Adopt returns a [Server] for a server whose listeners belong to the program. The server must have a Handler, and must
// not serve yet.
func Adopt(server *http.Server) *Server {
	f := &foreignListeners{}
	f.shutDown, f.noteShutDown = context.WithCancel(context.Background())
	server.RegisterOnShutdown(f.noteShutDown)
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

// foreignListeners are the intake of an adopted server.
type foreignListeners struct {
	shutDown     context.Context // ends when the program shuts the server down itself
	noteShutDown func()

	mu     sync.Mutex // guards widest
	widest net.Addr   // an address that other machines can reach, if there is such an address
}

func (f *foreignListeners) add(l net.Listener) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if isLocal(f.widest) {
		f.widest = l.Addr()
	}
}

func (f *foreignListeners) addr() net.Addr {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.widest
}

// drain shortens the pause if ctx ends too soon for both drain and grace, so that the requests keep some time. A program that
// has made its own actor system hasn't reserved time for them.
func (f *foreignListeners) drain(ctx context.Context, drain, grace time.Duration) {
	if deadline, limited := ctx.Deadline(); limited {
		left := time.Until(deadline)
		drain = min(drain, max(left-grace, left/2))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.shutDown, cancel)()
	pause(ctx, drain)
}

// finish doesn't repeat a Shutdown of the program, which would run the program's hooks again.
func (f *foreignListeners) finish(ctx context.Context, server *http.Server, open *conns) error {
	if f.shutDown.Err() != nil {
		return open.wait(ctx)
	}
	return server.Shutdown(ctx)
}

func (f *foreignListeners) close() {}
