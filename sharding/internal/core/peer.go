package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// peer is the coordinator's record of one region.
type peer struct {
	leaseState
	node Node
	// registered is set once the region has registered with this coordinator. It is cleared when
	// the node is declared dead; the record remains until its shards are reassigned.
	registered bool
	seq        uint64
	proxy      bool
	leaving    bool
	draining   bool
	weight     uint32
	deadAt     time.Time
	neverReady bool
	warming    bool
	recovers   bool
	entities   uint32
	unmeasured bool
	version    string
	journal    string

	otherJournal bool // the region uses the wrong journal, and is granted no shards

	// passedOver is set if placement skips the region because it has never been ready, while at
	// least half of the reachable hosts have.
	passedOver bool
	// fitAt measures how long this region has been refused new shards because its node has never
	// been ready. It is the latest time at which that wasn't the case.
	fitAt        time.Time
	lingerGroups []Grant
	offers       []Grant // Register.Offers of the latest registration
	load         float64 // total measured load of the region's shards

	host   int // index in Coordinator.hosts, or -1 if not a candidate for shards
	shards []uint32
	// moving is the number of the region's shards in hand-offs, excluding hand-offs that have
	// lasted longer than slowAfter.
	moving     int
	evacuation evacuation
	busy       []uint32 // shards whose entities have long-running work
	releaseAt  time.Time
	tell       []Home
}

// staleGrant records that a node still hosts a shard under a grant that a newer grant has
// superseded.
type staleGrant struct {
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

// register handles a region's registration m. The region's report of its state and shards is
// authoritative, so the coordinator corrects its own records to match.
func (c *Coordinator) register(now time.Time, m Register) {
	if m.Shards != c.Shards && !c.acceptsShardCount(m) {
		c.do(Send{To: m.From, Msg: Refused{Header: c.header(), Shards: c.Shards}})
		return
	}
	delete(c.absent, m.From)
	p := c.peerOf(now, m.From)
	fresh, session := !p.registered, p.session
	m = c.noteSession(now, p, m)
	changed := p.update(m) || p.session != session
	c.hostsStale = c.hostsStale || changed
	c.do(Send{To: m.From, Msg: Registered{Header: c.header()}})
	// Record the linger groups first: the code below may grant their shards to new hosts, and those
	// grants must list the groups.
	c.setLingerGroups(p, m.LingerGroups)
	reported := make(map[uint32]actor.Epoch, len(m.Hosted))
	for _, h := range m.Hosted {
		if h.Shard < c.Shards {
			reported[h.Shard] = h.Epoch
			c.reconcile(now, p, h)
		}
	}
	for _, id := range slices.Clone(p.shards) {
		s := &c.shards[id]
		if epoch, ok := reported[id]; s.owner == p && s.started && (!ok || epoch != s.epoch) {
			// The region had the shard and has lost it since. That only holds for
			// confirmed grants: an unconfirmed one may still be on its way.
			lost := Grant{Shard: id, Epoch: s.epoch}
			c.offered(p, Stopped{Grant: lost, Warm: slices.Contains(p.offers, lost)})
			c.stopped(now, p, lost)
		}
	}
	c.staleGrants = slices.DeleteFunc(c.staleGrants, func(l staleGrant) bool { return l.node == m.From && reported[l.grant.Shard] != l.grant.Epoch })
	c.takeLoads(p, m)
	if !c.active {
		return
	}
	c.declareOver(p, m.Awaits)
	c.placeOffered(now, p)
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

// update copies the region's state from its registration m, and reports whether anything that
// affects placement has changed.
func (p *peer) update(m Register) (changed bool) {
	changed = !p.registered || p.proxy != m.Proxy || p.leaving != m.Leaving || p.draining != m.Draining ||
		p.weight != m.Weight || p.neverReady != m.NeverReady
	p.registered, p.seq, p.weight = true, m.Seq, m.Weight
	p.proxy, p.leaving, p.draining = m.Proxy, m.Leaving, m.Draining
	p.neverReady, p.warming, p.recovers = m.NeverReady, m.Warming, m.Recovers
	p.entities, p.journal, p.busy, p.offers = m.Entities, m.Journal, m.Busy, m.Offers
	return changed
}

// acceptsShardCount handles the registration m of a region whose Shards setting differs from the
// coordinator's. It either adopts the region's number and returns true, or returns false to refuse
// the region.
//
// The coordinator's own node may be the misconfigured one, so the regions that already host shards
// determine the right number. If no hosts are left, the coordinator adopts the number of the next
// region that registers and can host shards.
func (c *Coordinator) acceptsShardCount(m Register) bool {
	empty, vacant := len(m.Hosted) == 0, c.vacant()
	switch {
	case m.Shards == 0 || empty && (!vacant || m.Proxy || m.Leaving || m.Draining):
		c.setAbsent(m.From, "its Shards setting differs from that of the current hosts; use the same value on all nodes")
		return false
	case c.owned > 0 || c.active && !vacant:
		c.warn(m.From, -1, "the region hosts shards with Shards set to %d where others have %d; stop the nodes that have the wrong number of Shards", m.Shards, c.Shards)
		return false
	case empty:
		c.warn(m.From, -1, "no region with %d Shards is left, and this one has %d", c.Shards, m.Shards)
	default:
		c.warn(m.From, -1, "the regions that host entities have %d Shards where this node has %d", m.Shards, c.Shards)
	}
	c.renumber(m.Shards)
	return true
}

// vacant reports whether the coordinator is active and no region hosts shards or is able to.
func (c *Coordinator) vacant() bool {
	return c.active && c.owned == 0 && len(c.staleGrants) == 0 &&
		!slices.ContainsFunc(c.order, func(p *peer) bool { return p.registered && !p.proxy || len(p.lingerGroups) > 0 })
}

// renumber resets the coordinator to a different number of shards, and refuses all regions that
// registered with the old number. It may be called only while no shard has an owner.
func (c *Coordinator) renumber(shards uint32) {
	c.Shards, c.shards, c.hostsStale = shards, make([]shard, shards), true
	c.unplaced, c.unannounced, c.grants, c.handOffs, c.toNotify = nil, nil, nil, nil, nil
	c.plan = nil
	clear(c.stuck)
	clear(c.round)
	for _, p := range slices.Clone(c.order) {
		p.registered, p.lingerGroups = false, nil
		c.forgetIfEmpty(p)
		c.setAbsent(p.node, "its Shards setting differs from that of the current hosts; use the same value on all nodes")
		c.do(Send{To: p.node, Msg: Refused{Header: c.header(), Shards: c.Shards}})
	}
	for id := range c.shards {
		if c.active && c.PlaceAll {
			c.shards[id].waits = true
			c.unplaced = append(c.unplaced, uint32(id))
		}
	}
}

// reconcile aligns the coordinator's records with one shard that region p reports hosting. If two
// regions report the same shard, the newer grant wins.
func (c *Coordinator) reconcile(now time.Time, p *peer, hosted Hosted) {
	e := hosted.Epoch
	c.countAbove(e)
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
		c.addStaleGrant(now, p.node, hosted.Grant)
	case s.epoch.Older(e):
		// The reported grant is newer than the recorded one, so it wins.
		c.warn(s.owner.node, int(id), "two regions claim the shard; the one at %v has the newer grant %v and keeps it", p.node, e)
		if s.owner != p {
			c.addStaleGrant(now, s.owner.node, Grant{Shard: id, Epoch: s.epoch})
		}
		take()
	default:
		c.warn(p.node, int(id), "two regions claim the shard; the one at %v has the newer grant %v and keeps it", s.owner.node, s.epoch)
		c.addStaleGrant(now, p.node, hosted.Grant)
	}
}

// addStaleGrant records that node n hosts a shard under the superseded grant g. The next tick tells
// the node to stop the shard.
func (c *Coordinator) addStaleGrant(now time.Time, n Node, g Grant) {
	c.removeStaleGrant(n, g.Shard)
	c.staleGrants, c.staleGrantsAt = append(c.staleGrants, staleGrant{n, g}), now
}

func (c *Coordinator) removeStaleGrant(n Node, shard uint32) {
	c.staleGrants = slices.DeleteFunc(c.staleGrants, func(l staleGrant) bool { return l.node == n && l.grant.Shard == shard })
}

// stopped handles the report that region p doesn't host the shard under grant g. If g is the
// current grant, the shard is freed, and granted again if it is in use.
func (c *Coordinator) stopped(now time.Time, p *peer, g Grant) {
	if g.Shard >= c.Shards {
		return
	}
	if i := slices.Index(c.staleGrants, staleGrant{p.node, g}); i >= 0 {
		c.staleGrants = slices.Delete(c.staleGrants, i, i+1)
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

// leaves reports whether region p must hand off all its shards because its node is leaving.
func (c *Coordinator) leaves(p *peer) bool {
	if p.leaving {
		return true
	}
	s := c.roster.Status(p.node)
	return s == membership.Leaving || s == membership.Exiting
}

// pastMargin reports whether node n has been removed from the cluster and its removal margin has
// passed.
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

// reallocate reassigns the shards of dead regions, once those regions have certainly stopped them.
func (c *Coordinator) reallocate(now time.Time) {
	for _, p := range slices.Clone(c.order) {
		if p.registered || !c.hasReleased(now, p) && (!c.retiredNodes[p.node] || c.roster.Status(p.node) != membership.Removed) {
			continue
		}
		c.replace(now, p)
	}
}

// replace reassigns all shards of region p, and declares its linger groups finished. The caller
// must be sure that p no longer runs any entities.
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
