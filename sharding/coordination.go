package sharding

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// view is an immutable snapshot of the membership.
type view struct {
	roster      *roster.Roster
	unreachable []membership.Node
}

// coordination holds the state that a node's region shares with the successive coordinators on that
// node. It is safe for concurrent use.
type coordination struct {
	view        atomic.Pointer[view]
	coordinator atomic.Pointer[actor.PID] // the coordinator if it runs on this node, otherwise nil
	// lastMembers is the latest membership that included this node. The cluster's own view is empty
	// once the node has left.
	lastMembers atomic.Pointer[membership.View]
	// lastGrant is the serial number (Epoch.Count) of the latest shard grant that a coordinator on
	// this node has made. The next coordinator on this node continues from it, so that epochs keep
	// increasing.
	lastGrant atomic.Uint64

	retiredMu sync.Mutex
	retired   []membership.Node
}

// maxRetired limits the list of regions that have promised never to host a shard again. The oldest
// entry is dropped first.
const maxRetired = 1024

// retire records that the region on node n has promised never to host a shard again, so that later
// coordinators on this node don't wait for it.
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
