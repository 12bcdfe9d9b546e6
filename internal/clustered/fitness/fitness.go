// Package fitness says whether this node has ever been ready. Components give work to such nodes in
// preference to others, so a node that starts with a bad configuration takes no share of the requests.
//
// A node that has been ready stays proven. Readiness often fails on all nodes at once, for instance with
// their database, and moving work at that moment would only add to the fault.
package fitness

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// record is the extension of a system that remembers the first success of its readiness checks.
type record struct{ proven atomic.Bool }

// Proven reports whether the node is ready, or was ready at an earlier call. Until the first success, every
// call runs the program's readiness checks, so the caller must hold no lock that a check could need.
func Proven(cl *cluster.Cluster) bool {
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
func isReady(cl *cluster.Cluster) (ready bool) {
	defer contain.Panic(func(*actor.PanicError) { ready = false })
	return cl.Ready() == nil
}
