package core

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// After all nodes have stopped, the first node to start is a majority by itself. If each node has
// its own store, that majority may lack a write which the former majority has stored. For a limited
// time, reads of durable keys therefore wait until there are as many nodes as before, and then ask
// all of them. Without the limit, a lost disk would block these reads for ever.

// ReturnWithin is how long after the start of the first replica the reads of durable keys wait for
// the other stores.
const ReturnWithin = time.Minute

// restart is the state of the wait for the stores of former nodes.
type restart struct {
	// until is the end of the wait. It is zero afterwards, and if this node has joined older nodes.
	until time.Time
	// expected is the largest [Hello.FormerNodes] of this node and its peers.
	expected int
	// nodes lists this node and the peers that have announced a store. It is empty until this node
	// is Up.
	nodes []membership.Node
	// returned is the greatest length that nodes has had. A node that leaves again has handed over
	// its data, so reads needn't wait for it.
	returned int
}

// setStores updates the wait from the greetings of the peers.
func (c *Core) setStores(m Members) {
	r := &c.restart
	r.expected, r.nodes = max(r.expected, m.FormerNodes), nil
	if c.up {
		r.nodes = append(without(m.Storing, func(n membership.Node) bool { return !c.isPeer(n) }), c.cfg.Self)
	}
	r.returned = max(r.returned, len(r.nodes))
}

// StoringNodes returns the nodes of this zone that have been Up and store durable keys, including
// this one. It returns nil until this node is Up. The caller must not change the result.
func (c *Core) StoringNodes() []membership.Node { return c.restart.nodes }

// needsAllStores reports whether o is a read that every node must answer, because any single store
// may have the only copy of a write.
func (c *Core) needsAllStores(o *operation) bool {
	return !c.restart.until.IsZero() && c.restart.expected > 0 && !o.writing && o.purpose != toRepair && o.purpose != toCatchUp && !o.level.Local() && c.durable(o.key)
}

// awaitsStores reports whether o must wait because there are fewer nodes than before the restart.
func (c *Core) awaitsStores(o *operation) bool {
	return c.needsAllStores(o) && c.restart.returned < c.restart.expected
}

// endRestart lets reads continue without the missing stores, once the time is over.
func (c *Core) endRestart(now time.Time, out *Output) {
	if until := c.restart.until; !until.IsZero() && !now.Before(until) {
		c.restart.until = time.Time{}
		c.checkAll(now, out)
	}
}
