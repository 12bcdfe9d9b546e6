package owner

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// needAfter is the number of consecutive runs of the readiness checks during which a component must
// be queried before the checks are assumed to depend on it. A single query could come from an
// unrelated goroutine by coincidence.
const needAfter = 3

// ReadinessNeed detects whether the readiness checks depend on a component having work on this
// node. If they do, the node must be given work before it is ready, or it would never become ready.
// A ReadinessNeed is safe for concurrent use.
type ReadinessNeed struct {
	record *readinessRuns

	mu sync.Mutex
	// last identifies the latest run of the node's readiness checks during which the component was
	// asked which work it has on this node.
	last uint64
	runs int
}

// NewReadinessNeed returns a new [ReadinessNeed] for one component of sys.
func NewReadinessNeed(sys *actor.System) *ReadinessNeed {
	return &ReadinessNeed{record: readinessRunsOf(sys)}
}

// NoteQuery records that a component was asked which work it runs on this node. If that happens
// during several consecutive runs of the node's readiness checks, the checks are assumed to depend
// on that work. NoteQuery does nothing while the checks aren't running.
func (n *ReadinessNeed) NoteQuery() {
	run := n.record.checks.Load()
	if run%2 == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch run {
	case n.last:
	case n.last + 2:
		n.runs++
	default:
		n.runs = 1
	}
	n.last = run
}

// IsNeeded reports whether the readiness checks appear to depend on the component's work on this
// node.
func (n *ReadinessNeed) IsNeeded() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runs >= needAfter
}
