package fitness

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// needAfter is how many runs of the checks in a row have to look at a component before the checks count as needing
// that component. Another goroutine may look during one run, but not again and again.
const needAfter = 3

// Need finds out whether the readiness checks look at the work that a component has on this node. Such a node has to
// get work before it is ready, or it would never become ready. A Need is safe for concurrent use.
type Need struct {
	record *record

	mu   sync.Mutex
	last uint64 // the latest run during which somebody has looked
	runs int
}

// NewNeed returns the Need of a component.
func NewNeed(sys *actor.System) *Need { return &Need{record: recordOf(sys)} }

// NoteLook records a call that shows the component's work on this node.
func (n *Need) NoteLook() {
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

// IsNeeded reports whether the checks look at the component.
func (n *Need) IsNeeded() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runs >= needAfter
}
