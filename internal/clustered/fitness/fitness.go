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

// record is the extension of a system that counts the runs of its readiness checks.
type record struct {
	checks atomic.Uint64 // odd while the checks run
}

func recordOf(sys *actor.System) *record {
	r, err := actor.Extension(sys, func(*actor.System) (*record, error) { return &record{}, nil })
	if err != nil { // the system has ended
		return &record{}
	}
	return r
}

// check runs the program's readiness checks, and reports whether the node is ready. Only one call runs at a time.
func check(cl Node) bool {
	r := recordOf(cl.System())
	r.checks.Add(1)
	defer r.checks.Add(1)
	return isReady(cl)
}

// isReady runs the readiness checks. A check that panics has failed.
func isReady(cl Node) (ready bool) {
	defer contain.Panic(func(*actor.PanicError) { ready = false })
	return cl.Ready() == nil
}
