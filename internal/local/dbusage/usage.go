package dbusage

import (
	"context"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Usage is how many connections all clients have open, and how many the server permits. The zero Usage is unknown.
type Usage struct{ Open, Limit int }

// server is a store that can ask its server. The call ends within the store's timeout.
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
	if err != nil { // another goroutine is stalled in the function above
		return &watch{}
	}
	return w
}

// Watch makes a store the source of a system's samples, if the store has the method ServerConnections. ctx must end when
// the system begins to stop, so that a server that doesn't answer can't delay the stop.
func Watch(ctx context.Context, sys *actor.System, store any) {
	if s, ok := store.(server); ok {
		ask := func() (open, limit int, err error) { return s.ServerConnections(ctx) }
		watchOf(sys).ask.Store(&ask)
	}
}

// Sample asks the server, unless another call is doing so. It blocks. After a failure the usage is unknown.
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

// Latest returns the last sample.
func Latest(sys *actor.System) Usage {
	if latest := watchOf(sys).latest.Load(); latest != nil {
		return *latest
	}
	return Usage{}
}
