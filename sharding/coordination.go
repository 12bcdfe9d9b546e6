package sharding

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// view is the membership at one moment. Its roster is never changed.
type view struct {
	roster      *roster.Roster
	unreachable []membership.Node
}

// coordination is what the region of a node shares with the coordinators that run on the node, one
// after the other. It is safe for concurrent use.
type coordination struct {
	view        atomic.Pointer[view]
	coordinator atomic.Pointer[actor.PID] // the coordinator on this node
	lastGrant   atomic.Uint64             // count of the last grant made by this node

	retiredMu sync.Mutex
	retired   []membership.Node
}

// maxRetired limits how many retired regions are remembered.
const maxRetired = 1024

// retire remembers that a region has promised to host nothing any more.
func (c *coordination) retire(n membership.Node) {
	c.retiredMu.Lock()
	defer c.retiredMu.Unlock()
	if !slices.Contains(c.retired, n) {
		c.retired = append(c.retired, n)
	}
	if len(c.retired) > maxRetired {
		c.retired = slices.Delete(c.retired, 0, 1)
	}
}

func (c *coordination) retirees() []membership.Node {
	c.retiredMu.Lock()
	defer c.retiredMu.Unlock()
	return slices.Clone(c.retired)
}
