package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// contacts records when this node last exchanged heartbeats with each peer. A recent contact shows
// that the peer can't have downed this node yet. The heartbeat actor writes the times, and the
// daemon reads them.
//
// The times protect against long process pauses. A node that wakes up still considers itself a
// healthy member, although the others may have downed it, continued without it, and then been
// restarted. If it let the new processes replace the old members, it would continue the cluster
// from its outdated view, and reuse up-numbers and epochs that were assigned during its pause.
type contacts struct {
	clock actor.Clock
	// deadAfter is the shortest time after the last contact at which other members can have downed
	// this node. It is 0 if automatic downing is off.
	deadAfter time.Duration
	// at maps each monitored membership.Node to the time.Time at which this node sent the last
	// heartbeat that it answered.
	at concurrent.Map
	// heartbeats maps each member's membership.Node to the time.Time at which this node last
	// answered a heartbeat from that member.
	heartbeats concurrent.Map

	// last is a ring buffer with the send times of recent heartbeats, indexed by sequence number.
	// Only the heartbeat actor uses it.
	last [16]struct {
		seq uint64
		at  time.Time
	}
}

// sent records the current time as the send time of the heartbeats with the number seq.
func (c *contacts) sent(seq uint64) {
	last := &c.last[seq%uint64(len(c.last))]
	last.seq, last.at = seq, c.clock.Now()
}

// sentAt returns the send time of the heartbeats with the number seq. If that is forgotten, it
// returns the send time of the oldest heartbeat that is remembered.
func (c *contacts) sentAt(seq uint64) time.Time {
	at := c.clock.Now()
	for _, last := range c.last {
		if last.seq >= seq && last.at.Before(at) {
			at = last.at
		}
	}
	return at
}

// answered records that n has answered the heartbeat seq. The contact is dated at the heartbeat's
// send time, because the answer may have waited in a buffer while this process was paused. It
// returns that time, unless it is forgotten.
func (c *contacts) answered(n membership.Node, seq uint64) (sent time.Time, known bool) {
	last := c.last[seq%uint64(len(c.last))]
	if last.seq != seq {
		return time.Time{}, false
	}
	c.at.Store(n, last.at)
	return last.at, true
}

// keep discards the contact times of all peers that aren't in nodes.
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

// answering records that this node is answering a heartbeat from the member n.
func (c *contacts) answering(n membership.Node) { c.heartbeats.Store(n, c.clock.Now()) }

// lastHeartbeat returns when this node last answered a heartbeat from n, or the zero time if it
// never has.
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

// lost reports whether the last contact with n is older than deadAfter+more, in which case n may
// have downed this node. It returns false if this node doesn't monitor n, or if automatic downing
// is off.
func (c *contacts) lost(n membership.Node, more time.Duration) bool {
	at, ok := c.at.Load(n)
	return ok && c.deadAfter > 0 && c.clock.Now().Sub(at.(time.Time)) > c.deadAfter+more
}
