package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// contacts has the times at which this node last exchanged heartbeats with others. While that was
// a short time ago, no side of a partition can have gone on without this node. The heartbeat actor
// writes them, and the daemon reads them.
//
// After a long pause of its process, a node takes itself for a healthy member. The others may have
// declared it dead meanwhile, gone on, and ended. If new processes at their addresses were proof
// enough that this node is the last one, it would go on from its old view, and give the ages and
// epochs of members again that it has never heard of.
type contacts struct {
	clock actor.Clock
	// deadAfter is how soon after the last contact others can have declared this node dead; 0:
	// they don't do so by themselves.
	deadAfter time.Duration
	at        opaque.Map // membership.Node → time.Time
	// heartbeats has when this node last answered each member.
	heartbeats opaque.Map // membership.Node → time.Time

	last [16]struct { // heartbeats sent, by seq; owned by the heartbeat actor's turn
		seq uint64
		at  time.Time
	}
}

// sent records that this node sends heartbeats.
func (c *contacts) sent(seq uint64) {
	last := &c.last[seq%uint64(len(c.last))]
	last.seq, last.at = seq, c.clock.Now()
}

// answered records that n has answered a heartbeat. The time at which that was sent counts: an
// answer may have waited for this process to wake.
func (c *contacts) answered(n membership.Node, seq uint64) {
	if last := c.last[seq%uint64(len(c.last))]; last.seq == seq {
		c.at.Store(n, last.at)
	}
}

// keep forgets all nodes but these.
func (c *contacts) keep(nodes []membership.Node) {
	still := map[membership.Node]bool{}
	for _, n := range nodes {
		still[n] = true
	}
	c.at.Range(func(n, _ any) bool { //det:ok what is deleted doesn't depend on the order
		if !still[n.(membership.Node)] {
			c.at.Delete(n)
		}
		return true
	})
}

// answering records that this node answers a heartbeat of a member.
func (c *contacts) answering(n membership.Node) { c.heartbeats.Store(n, c.clock.Now()) }

// lastHeartbeat returns when this node last answered a heartbeat of a member; zero: never.
func (c *contacts) lastHeartbeat(n membership.Node) time.Time {
	at, ok := c.heartbeats.Load(n)
	if !ok {
		return time.Time{}
	}
	return at.(time.Time)
}

// keepMembers forgets the heartbeats of nodes that aren't members.
func (c *contacts) keepMembers(v membership.View) {
	c.heartbeats.Range(func(n, _ any) bool { //det:ok what is deleted doesn't depend on the order
		if _, member := v.Member(n.(membership.Node)); !member {
			c.heartbeats.Delete(n)
		}
		return true
	})
}

// lost reports whether the last contact with n was so long ago that n may have gone on without this
// node, or further ago by more. It is false for nodes that this one doesn't send heartbeats to.
func (c *contacts) lost(n membership.Node, more time.Duration) bool {
	at, ok := c.at.Load(n)
	return ok && c.deadAfter > 0 && c.clock.Now().Sub(at.(time.Time)) > c.deadAfter+more
}
