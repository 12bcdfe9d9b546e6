package owner

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// ReadyNode is the part of *cluster.Cluster that [WasReady] uses.
type ReadyNode interface {
	System() *actor.System
	Up() *actor.Latch
	Ready() error
}

// readinessRuns counts the runs of an actor system's readiness checks. It is stored as an extension
// of the system.
type readinessRuns struct {
	// checks is incremented before and after each run of the readiness checks, so it is odd during
	// a run.
	checks atomic.Uint64
}

func readinessRunsOf(sys *actor.System) *readinessRuns {
	r, err := actor.Extension(sys, func(*actor.System) (*readinessRuns, error) { return &readinessRuns{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &readinessRuns{}
	}
	return r
}

// checkReadiness runs the program's readiness checks, and reports whether the node is ready. Only
// one call runs at a time.
func checkReadiness(cl ReadyNode) bool {
	r := readinessRunsOf(cl.System())
	r.checks.Add(1)
	defer r.checks.Add(1)
	return isReady(cl)
}

// isReady runs the readiness checks, and reports whether they pass. A panic counts as a failure.
func isReady(cl ReadyNode) (ready bool) {
	defer contain.Panic(func(*actor.PanicError) { ready = false })
	return cl.Ready() == nil
}
