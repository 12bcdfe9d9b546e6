package core

import (
	"slices"
	"time"
)

// With lease failover, a region's shards are reassigned when its lease expires, even though its
// node is still a member. A session is one uninterrupted period in which a region holds its lease,
// and it has lapsed when the coordinator finds the lease expired. These rules ensure that a shard
// still has only one owner:
//
//   - A session lapses only if both the region and the coordinator have enabled failover.
//   - The region acquired its lease before the coordinator learned of the session. So if a read of
//     the store that began later doesn't find the lease, the lease has expired, and the region
//     stopped relying on it before then.
//   - Every grant that the coordinator has sent to the region is valid only for that session or an
//     earlier one. The region may have begun a new session since, but hosts nothing in it.
//
// Failover can be enabled node by node, so a coordinator with failover also serves regions without
// leases. It applies the removal margin to every host that it doesn't know to have held a lease.

// retellFor is how long, after a region has lost its lease, the coordinator answers every
// registration with the homes of all shards. That region's shards move without a hand-off, so a
// region that misses the announcement would keep using the old home and never ask.
const retellFor = 30 * time.Second

// leaseState holds a coordinator's knowledge of one region's lease.
type leaseState struct {
	// session identifies the current period in which the region holds its lease. It is 0 if the
	// region has no lease.
	session uint64
	// sessionAt is when the coordinator learned of the region's current lease, or that it has none.
	sessionAt time.Time
	// lapsed is the number of the region's latest session that is known to have expired. A session
	// is one uninterrupted period in which the region holds its lease.
	lapsed   uint64
	leased   bool // the region hosts shards only while it holds a lease
	failover bool
}

// Holders replaces the set of nodes that are known to hold a lease, or to have held one. Each
// element of holders is the String of a node.
func (c *Coordinator) Holders(holders []string) {
	clear(c.holders)
	for _, h := range holders {
		c.holders[ownerOf(h)] = true
	}
}

// isLeased reports whether the shards of node n count as stopped when its lease expires, instead of
// after the removal margin.
func (c *Coordinator) isLeased(n Node) bool {
	if !c.Failover {
		return c.Leased
	}
	p := c.peers[n]
	return c.holders[n] || p != nil && p.leased
}

// noteSession records the lease session that region p reports in its registration m, and returns m.
// A session is one uninterrupted period in which the region holds its lease.
//
// If that session is known to have expired, the session, shards and linger groups are removed from
// the result. This happens when a region wakes from a pause and registers before it notices that it
// has lost its lease.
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

// hasLapsed reports whether lease failover applies to the registered region p, and the latest read
// of the store shows that p holds no lease and so can't be running any shards.
func (c *Coordinator) hasLapsed(p *peer) bool {
	return c.Failover && p.failover && p.registered && c.leasesAt.After(p.sessionAt) && !c.owners[p.node]
}

// endLapsed reassigns the shards of the regions whose leases have expired under lease failover.
// Those regions stay registered, because their nodes may still send messages to entities.
func (c *Coordinator) endLapsed(now time.Time) {
	lapsed := slices.DeleteFunc(slices.Clone(c.order), func(p *peer) bool { return !c.hasLapsed(p) })
	// Mark all expired regions first, so that none of them is granted the shards of another.
	for _, p := range lapsed {
		if p.session != 0 {
			p.lapsed, p.session, c.hostsStale = p.session, 0, true
		}
	}
	for _, p := range lapsed {
		if len(p.shards) == 0 && len(p.lingerGroups) == 0 {
			continue
		}
		c.warn(p.node, -1, "the lease of the region has run out, so its %d shards get new homes", len(p.shards))
		c.retellUntil = now.Add(retellFor)
		for _, id := range p.shards {
			// Send the new home to all regions at once. Their messages are waiting, but they
			// believe that they know the home.
			c.shards[id].asking = slices.Clone(c.order)
		}
		c.replace(now, p)
	}
}

// lacksLease reports whether the region uses lease failover and currently has no lease. It then
// registers as draining and refuses grants, because a coordinator that doesn't use leases wouldn't
// notice that the lease is missing.
func (r *Region) lacksLease() bool { return r.Failover && r.session == 0 }

// grantedInSession handles m, which grants a shard to this region. A region that uses a lease
// accepts the grant only if it has held its lease without interruption since the grant was made.
func (r *Region) grantedInSession(now time.Time, m HostShard) {
	switch {
	case !r.Leased || r.session != 0 && r.session == m.Session:
		r.granted(now, m)
	case r.lacksLease() && r.hosted[m.Grant.Shard] == nil:
		// Report the missing lease first, or the coordinator would grant the refused shard to this
		// region again.
		r.answer(r.registration())
		r.refuse(m.Grant)
	}
}
