package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// peer is a region as the coordinator sees it.
type peer struct {
	tenancy
	node       Node
	registered bool // in this term; false: it is dead, and its shards have no new homes yet
	seq        uint64
	proxy      bool
	leaving    bool
	draining   bool
	weight     uint32
	deadAt     time.Time
	byEntity   bool
	neverReady bool
	warming    bool
	recovers   bool
	entities   uint32
	unmeasured bool
	version    string
	journal    string

	otherJournal bool // its journal isn't the journal of the entities

	passedOver   bool      // it is unproven, and at least half of the hosts are proven
	fitAt        time.Time // when it was last not passed over
	lingerGroups []Grant
	load         float64 // of its shards

	host       int // its index in Coordinator.hosts, or -1
	shards     []uint32
	moving     int // number of shards being handed over, without those in slow hand-offs
	evacuation evacuation
	busy       []uint32 // see Register.Busy
	releaseAt  time.Time
	tell       []Home
}

// staleClaim is a claim to a shard that lost against a newer grant.
type staleClaim struct {
	node  Node
	grant Grant
}

func (c *Coordinator) find(n Node) (int, bool) {
	return slices.BinarySearchFunc(c.order, n, func(p *peer, n Node) int { return p.node.Compare(n) })
}

func (c *Coordinator) peerOf(now time.Time, n Node) *peer {
	p := c.peers[n]
	if p == nil {
		p = &peer{node: n, host: -1, fitAt: now}
		c.peers[n] = p
		i, _ := c.find(n)
		c.order = slices.Insert(c.order, i, p)
	}
	return p
}

// forgetIfEmpty forgets a region that is dead and no longer owns anything.
func (c *Coordinator) forgetIfEmpty(p *peer) {
	if !p.registered && len(p.shards) == 0 && len(p.lingerGroups) == 0 && c.peers[p.node] == p {
		delete(c.peers, p.node)
		if i, ok := c.find(p.node); ok {
			c.order = slices.Delete(c.order, i, i+1)
		}
	}
}

// register takes a region's own report of what it is and hosts as the truth.
func (c *Coordinator) register(now time.Time, m Register) {
	if m.Shards != c.Shards && !c.acceptsShardCount(m) {
		c.do(Send{To: m.From, Msg: Refused{Head: c.head(), Shards: c.Shards}})
		return
	}
	delete(c.absent, m.From)
	p := c.peerOf(now, m.From)
	fresh, session := !p.registered, p.session
	m = c.noteSession(now, p, m)
	changed := p.update(m) || p.session != session
	c.hostsStale = c.hostsStale || changed
	c.do(Send{To: m.From, Msg: Registered{Head: c.head(), ByEntity: true}})
	c.setLingerGroups(p, m.LingerGroups) // before the shards that have left them get new hosts
	claimed := make(map[uint32]actor.Epoch, len(m.Hosted))
	for _, h := range m.Hosted {
		if h.Shard < c.Shards {
			claimed[h.Shard] = h.Epoch
			c.claimed(now, p, h)
		}
	}
	for _, id := range slices.Clone(p.shards) {
		s := &c.shards[id]
		if epoch, ok := claimed[id]; s.owner == p && s.started && (!ok || epoch != s.epoch) {
			// The region had the shard and has lost it since. That only holds for
			// confirmed grants: an unconfirmed one may still be on its way.
			c.stopped(now, p, Grant{Shard: id, Epoch: s.epoch})
		}
	}
	c.staleClaims = slices.DeleteFunc(c.staleClaims, func(l staleClaim) bool { return l.node == m.From && claimed[l.grant.Shard] != l.grant.Epoch })
	c.takeLoads(p, m)
	if !c.active {
		return
	}
	c.declareOver(p, m.Awaits)
	c.placeOrphans(now, p)
	if fresh || now.Before(c.retellUntil) {
		c.tellAll(p, c.allHomes())
	}
	if changed && c.acceptsShards(p) && now.Add(c.Retry).Before(c.rebalanceAt) {
		c.rebalanceAt = now.Add(c.Retry) // the new host should get its share soon
	}
	c.resume(now, p)
	c.evacuateSoon(now, p)
}

// update takes what a region says about itself, and reports whether that matters for the placement.
func (p *peer) update(m Register) (changed bool) {
	changed = !p.registered || p.proxy != m.Proxy || p.leaving != m.Leaving || p.draining != m.Draining ||
		p.weight != m.Weight || p.neverReady != m.NeverReady
	p.registered, p.seq, p.weight = true, m.Seq, m.Weight
	p.proxy, p.leaving, p.draining = m.Proxy, m.Leaving, m.Draining
	p.byEntity, p.neverReady, p.warming, p.recovers = m.ByEntity, m.NeverReady, m.Warming, m.Recovers
	p.entities, p.journal, p.busy = m.Entities, m.Journal, m.Busy
	return changed
}

// acceptsShardCount reports whether a region with a different number of shards takes part. The regions
// that host shards decide which number is right, so that a coordinator on a misconfigured
// node can still serve the others. When none is left, the next region that can host decides.
func (c *Coordinator) acceptsShardCount(m Register) bool {
	empty, vacant := len(m.Hosted) == 0, c.vacant()
	switch {
	case m.Shards == 0 || empty && (!vacant || m.Proxy || m.Leaving || m.Draining):
		c.setAbsent(m.From, "it has another number of Shards than those that host some; give all nodes the same")
		return false
	case c.owned > 0 || c.active && !vacant:
		c.note(true, m.From, -1, "the region hosts shards of %d where others have %d; stop the nodes that have the wrong number of Shards", m.Shards, c.Shards)
		return false
	case empty:
		c.note(true, m.From, -1, "no region with %d Shards is left, and this one has %d", c.Shards, m.Shards)
	default:
		c.note(true, m.From, -1, "the regions that host entities have %d Shards where this node has %d", m.Shards, c.Shards)
	}
	c.renumber(m.Shards)
	return true
}

// vacant reports whether an active coordinator has no region that hosts shards or could.
func (c *Coordinator) vacant() bool {
	return c.active && c.owned == 0 && len(c.staleClaims) == 0 &&
		!slices.ContainsFunc(c.order, func(p *peer) bool { return p.registered && !p.proxy || len(p.lingerGroups) > 0 })
}

// renumber starts over with another number of shards, and refuses the regions that don't
// have it. No shard has an owner.
func (c *Coordinator) renumber(shards uint32) {
	c.Shards, c.shards, c.hostsStale = shards, make([]shard, shards), true
	c.unplaced, c.unannounced, c.grants, c.handOffs, c.toNotify = nil, nil, nil, nil, nil
	c.plan = nil
	clear(c.stuck)
	clear(c.round)
	for _, p := range slices.Clone(c.order) {
		p.registered, p.lingerGroups = false, nil
		c.forgetIfEmpty(p)
		c.setAbsent(p.node, "it has another number of Shards than those that host some; give all nodes the same")
		c.do(Send{To: p.node, Msg: Refused{Head: c.head(), Shards: c.Shards}})
	}
	for id := range c.shards {
		if c.active && c.PlaceAll {
			c.shards[id].waits = true
			c.unplaced = append(c.unplaced, uint32(id))
		}
	}
}

// claimed handles one shard of a registration.
func (c *Coordinator) claimed(now time.Time, p *peer, hosted Hosted) {
	e := hosted.Epoch
	if e.Cluster == c.Term.Cluster && e.Node == c.Term.Node {
		c.Count = max(c.Count, e.Count)
	}
	id := hosted.Shard
	s := &c.shards[id]
	take := func() {
		c.free(id)
		c.give(id, p, e)
		s.started, s.stopping = true, hosted.Stopping
		if c.active {
			c.publishHome(id)
		}
	}
	switch {
	case s.owner == nil:
		take()
	case s.owner == p && s.epoch == e:
		c.confirm(id)
	case s.owner == p && e.Older(s.epoch):
		c.lost(now, p.node, hosted.Grant)
	case s.epoch.Older(e):
		// Of two claims, the one with the newer grant wins.
		c.note(true, s.owner.node, int(id), "two regions claim the shard; the one at %v has the newer grant %v and keeps it", p.node, e)
		if s.owner != p {
			c.lost(now, s.owner.node, Grant{Shard: id, Epoch: s.epoch})
		}
		take()
	default:
		c.note(true, p.node, int(id), "two regions claim the shard; the one at %v has the newer grant %v and keeps it", s.owner.node, s.epoch)
		c.lost(now, p.node, hosted.Grant)
	}
}

// lost remembers a claim that must end. The region is told at the next tick.
func (c *Coordinator) lost(now time.Time, n Node, g Grant) {
	c.won(n, g.Shard)
	c.staleClaims, c.staleClaimsAt = append(c.staleClaims, staleClaim{n, g}), now
}

func (c *Coordinator) won(n Node, shard uint32) {
	c.staleClaims = slices.DeleteFunc(c.staleClaims, func(l staleClaim) bool { return l.node == n && l.grant.Shard == shard })
}

// stopped handles the news that a region doesn't host a shard under a grant.
func (c *Coordinator) stopped(now time.Time, p *peer, g Grant) {
	if g.Shard >= c.Shards {
		return
	}
	if i := slices.Index(c.staleClaims, staleClaim{p.node, g}); i >= 0 {
		c.staleClaims = slices.Delete(c.staleClaims, i, i+1)
	}
	s := &c.shards[g.Shard]
	if s.owner != p || s.epoch != g.Epoch {
		return
	}
	again := s.handOff != nil || s.started || len(s.asking) > 0 || s.warm != Home{} || len(s.lingerGroups) > 0 || c.PlaceAll
	if s.handOff != nil {
		s.reason = s.handOff.reason
	}
	c.free(g.Shard)
	if c.active {
		if again {
			c.place(now, g.Shard)
		}
		c.evacuateSoon(now, p)
	}
}

// leaves reports whether a region must hand over all its shards.
func (c *Coordinator) leaves(p *peer) bool {
	if p.leaving {
		return true
	}
	s := c.roster.Status(p.node)
	return s == membership.Leaving || s == membership.Exiting
}

// pastMargin reports whether a host has been out of the membership for the margin.
func (c *Coordinator) pastMargin(now time.Time, n Node) bool {
	if c.roster.Status(n) != membership.Removed {
		return false
	}
	for _, g := range c.roster.Gone(now, c.Margin) {
		if g.Node == n {
			return false
		}
	}
	return true
}

// reallocate gives new homes to the shards of regions that are gone.
func (c *Coordinator) reallocate(now time.Time) {
	for _, p := range slices.Clone(c.order) {
		if p.registered || !c.hasReleased(now, p) && (!c.retiredNodes[p.node] || c.roster.Status(p.node) != membership.Removed) {
			continue
		}
		c.replace(now, p)
	}
}

// replace gives new homes to the shards of a region that runs nothing any more, and ends its remnants.
func (c *Coordinator) replace(now time.Time, p *peer) {
	shards := slices.Clone(p.shards)
	for _, id := range shards {
		c.free(id)
		c.shards[id].reason = HostDied
	}
	c.setLingerGroups(p, nil)
	c.forgetIfEmpty(p)
	for _, id := range shards {
		c.place(now, id)
	}
}
