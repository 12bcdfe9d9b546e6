package fitness

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Node is the part of *cluster.Cluster that this package uses.
type Node interface {
	System() *actor.System
	Up() *actor.Latch
	Ready() error
}

// record counts the runs of an actor system's readiness checks. It is stored as an extension of the
// system.
type record struct {
	// checks is incremented before and after each run of the readiness checks, so it is odd during
	// a run.
	checks atomic.Uint64
}

func recordOf(sys *actor.System) *record {
	r, err := actor.Extension(sys, func(*actor.System) (*record, error) { return &record{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &record{}
	}
	return r
}

// check runs the program's readiness checks, and reports whether the node is ready. Only one call
// runs at a time.
func check(cl Node) bool {
	r := recordOf(cl.System())
	r.checks.Add(1)
	defer r.checks.Add(1)
	return isReady(cl)
}

// isReady runs the readiness checks, and reports whether they pass. A panic counts as a failure.
func isReady(cl Node) (ready bool) {
	defer contain.Panic(func(*actor.PanicError) { ready = false })
	return cl.Ready() == nil
}
