package fitness

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// needAfter is the number of consecutive runs of the readiness checks during which a component must
// be queried before the checks are assumed to depend on it. A single query could come from an
// unrelated goroutine by coincidence.
const needAfter = 3

// Need detects whether the readiness checks depend on a component having work on this node. If they
// do, the node must be given work before it is ready, or it would never become ready. A Need is
// safe for concurrent use.
type Need struct {
	record *record

	mu sync.Mutex
	// last identifies the latest run of the node's readiness checks during which the component was
	// asked which work it has on this node.
	last uint64
	runs int
}

// NewNeed returns a new [Need] for one component of sys.
func NewNeed(sys *actor.System) *Need { return &Need{record: recordOf(sys)} }

// NoteQuery records that a component was asked which work it runs on this node. If that happens
// during several consecutive runs of the node's readiness checks, the checks are assumed to depend
// on that work. NoteQuery does nothing while the checks aren't running.
func (n *Need) NoteQuery() {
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
func (n *Need) IsNeeded() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runs >= needAfter
}
