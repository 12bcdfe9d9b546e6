package dbusage

import (
	"context"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Usage is the number of connections that are open on a database server, from all its clients, and
// the server's limit. The zero value means that they are unknown.
type Usage struct{ Open, Limit int }

// server is implemented by stores that can query their database server's connection count. The call
// returns within the store's timeout.
type server interface {
	ServerConnections(ctx context.Context) (open, limit int, err error)
}

type watch struct {
	ask      atomic.Pointer[func() (open, limit int, err error)]
	sampling atomic.Bool
	latest   atomic.Pointer[Usage]
}

func watchOf(sys *actor.System) *watch {
	w, err := actor.Extension(sys, func(*actor.System) (*watch, error) { return &watch{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &watch{}
	}
	return w
}

// Watch selects store as the one that [Sample] queries for sys, if store has a ServerConnections
// method. ctx must be cancelled when the system begins to stop, so that an unresponsive server
// can't delay the stop.
func Watch(ctx context.Context, sys *actor.System, store any) {
	if s, ok := store.(server); ok {
		ask := func() (open, limit int, err error) { return s.ServerConnections(ctx) }
		watchOf(sys).ask.Store(&ask)
	}
}

// Sample queries the database server's connection usage and saves it for [Latest]. It blocks during
// the query, but returns at once if another call is running. A failed query resets the usage to
// unknown.
func Sample(sys *actor.System) {
	w := watchOf(sys)
	ask := w.ask.Load()
	if ask == nil || w.sampling.Swap(true) {
		return
	}
	defer w.sampling.Store(false)
	open, limit, err := (*ask)()
	if err != nil {
		w.latest.Store(nil)
		return
	}
	w.latest.Store(&Usage{open, limit})
}

// Latest returns the connection usage that [Sample] last measured, or the zero Usage if it is
// unknown.
func Latest(sys *actor.System) Usage {
	if latest := watchOf(sys).latest.Load(); latest != nil {
		return *latest
	}
	return Usage{}
}
