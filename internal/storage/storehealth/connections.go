package storehealth

import (
	"context"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Connections is the number of connections that are open on a database server, from all its
// clients, and the server's limit. The zero value means that they are unknown.
type Connections struct{ Open, Limit int }

// server is implemented by stores that can query their database server's connection count. The call
// returns within the store's timeout.
type server interface {
	ServerConnections(ctx context.Context) (open, limit int, err error)
}

type connectionWatch struct {
	ask      atomic.Pointer[func() (open, limit int, err error)]
	sampling atomic.Bool
	latest   atomic.Pointer[Connections]
}

func connectionWatchOf(sys *actor.System) *connectionWatch {
	w, err := actor.Extension(sys, func(*actor.System) (*connectionWatch, error) { return &connectionWatch{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &connectionWatch{}
	}
	return w
}

// WatchConnections selects store as the one that [SampleConnections] queries for sys, if store has
// a ServerConnections method. ctx must be cancelled when the system begins to stop, so that an
// unresponsive server can't delay the stop.
func WatchConnections(ctx context.Context, sys *actor.System, store any) {
	if s, ok := store.(server); ok {
		ask := func() (open, limit int, err error) { return s.ServerConnections(ctx) }
		connectionWatchOf(sys).ask.Store(&ask)
	}
}

// SampleConnections queries the database server's connection usage and saves it for
// [LatestConnections]. It blocks during the query, but returns at once if another call is running.
// A failed query resets the usage to unknown.
func SampleConnections(sys *actor.System) {
	w := connectionWatchOf(sys)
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
	w.latest.Store(&Connections{open, limit})
}

// LatestConnections returns the connection usage that [SampleConnections] last measured, or the
// zero value if it is unknown.
func LatestConnections(sys *actor.System) Connections {
	if latest := connectionWatchOf(sys).latest.Load(); latest != nil {
		return *latest
	}
	return Connections{}
}
