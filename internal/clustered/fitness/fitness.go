package fitness

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Node is a *cluster.Cluster.
type Node interface {
	System() *actor.System
	Up() *actor.Latch
	Ready() error
}

// record is the extension of a system that remembers the first success of its readiness checks.
type record struct{ proven atomic.Bool }

// Proven reports whether the node is ready, or was ready at an earlier call. Until the first success, every
// call runs the program's readiness checks, so the caller must hold no lock that a check could need.
func Proven(cl Node) bool {
	r, err := actor.Extension(cl.System(), func(*actor.System) (*record, error) { return &record{}, nil })
	if err != nil {
		return false
	}
	if !r.proven.Load() && isReady(cl) {
		r.proven.Store(true)
	}
	return r.proven.Load()
}

// isReady runs the readiness checks. A check that panics has failed.
func isReady(cl Node) (ready bool) {
	defer contain.Panic(func(*actor.PanicError) { ready = false })
	return cl.Ready() == nil
}
