package core

import (
	"slices"
	"time"
)

// With failover, the end of a region's lease frees its shards while its node is still a member. The session of such a
// region has lapsed. These rules keep one owner:
//
//   - A session lapses only if both the region and the coordinator have declared failover.
//   - The region had its lease before the coordinator heard of the session. So if a reading that began later doesn't
//     find the lease, the lease has ended, and the region has stopped relying on it before.
//   - All that the coordinator has granted to the region counts for that session or an earlier one. The region may
//     have a new session by now, but hosts nothing in it.
//
// The setting changes node by node, so a coordinator with failover also serves regions without leases. It waits for
// the margin of every host that it doesn't know to have held a lease.

// retellFor is how long after the end of a session every registration is answered with all homes. No hand-off has made
// the regions forget the former home, so a region that has missed the new one would never ask.
const retellFor = 30 * time.Second

// tenancy is what a coordinator knows about the lease of a region.
type tenancy struct {
	session   uint64    // 0: the region has no lease now
	sessionAt time.Time // when the coordinator has learned of that session, or of its absence
	lapsed    uint64    // the latest session that has lapsed
	leased    bool      // the region hosts only under a lease
	failover  bool
}

// Holders takes the nodes that are known to hold a lease, or to have held one.
func (c *Coordinator) Holders(holders []string) {
	clear(c.holders)
	for _, h := range holders {
		c.holders[ownerOf(h)] = true
	}
}

// isLeased reports whether a node's lease, and not the margin, says when its shards have stopped.
func (c *Coordinator) isLeased(n Node) bool {
	if !c.Failover {
		return c.Leased
	}
	p := c.peers[n]
	return c.holders[n] || p != nil && p.leased
}

// noteSession takes the session of a registration. It returns the registration without what a lapse has made void: a
// region that wakes from a pause may register before it notices the loss of its lease.
func (c *Coordinator) noteSession(now time.Time, p *peer, m Register) Register {
	if m.Session != 0 && m.Session <= p.lapsed {
		m.Session, m.Hosted, m.Loads, m.LingerGroups = 0, nil, nil, nil
	}
	if p.failover && p.session != 0 && p.session != m.Session {
		c.retellUntil = now.Add(retellFor)
	}
	if !p.registered || p.session != m.Session {
		p.sessionAt = now
	}
	p.session, p.failover = m.Session, m.Failover
	p.leased = p.leased || m.Failover || m.Session != 0
	return m
}

// hasLapsed reports whether the latest reading shows that a registered region can't run any of its shards.
func (c *Coordinator) hasLapsed(p *peer) bool {
	return c.Failover && p.failover && p.registered && c.leasesAt.After(p.sessionAt) && !c.owners[p.node]
}

// endLapsed gives new homes to the shards of the regions whose sessions have lapsed. Those regions stay registered,
// because their nodes may still send messages.
func (c *Coordinator) endLapsed(now time.Time) {
	lapsed := slices.DeleteFunc(slices.Clone(c.order), func(p *peer) bool { return !c.hasLapsed(p) })
	for _, p := range lapsed { // first, so that none of them gets the shards of another
		if p.session != 0 {
			p.lapsed, p.session, c.hostsStale = p.session, 0, true
		}
	}
	for _, p := range lapsed {
		if len(p.shards) == 0 && len(p.lingerGroups) == 0 {
			continue
		}
		c.note(true, p.node, -1, "the lease of the region has run out, so its %d shards get new homes", len(p.shards))
		c.retellUntil = now.Add(retellFor)
		for _, id := range p.shards {
			c.shards[id].asking = slices.Clone(c.order) // their messages wait, but they believe that they know the home
		}
		c.replace(now, p)
	}
}

// lacksLease reports whether the region has failover, and no lease now. It then registers as draining and refuses grants,
// because a coordinator without leases ignores sessions.
func (r *Region) lacksLease() bool { return r.Failover && r.session == 0 }

// grantedInSession takes a grant if it is for the current session.
func (r *Region) grantedInSession(now time.Time, m HostShard) {
	switch {
	case !r.Leased || r.session != 0 && r.session == m.Session:
		r.granted(now, m)
	case r.lacksLease() && r.hosted[m.Grant.Shard] == nil:
		r.answer(r.registration()) // or the shard would come back at once
		r.refuse(m.Grant)
	}
}
