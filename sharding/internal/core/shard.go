package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// shard is the coordinator's record of one shard.
type shard struct {
	owner   *peer // region to which the shard is granted, or nil
	index   int   // position of this shard in its owner's list of shards
	epoch   actor.Epoch
	started bool // the owner has confirmed the grant
	// stopping is set if the shard's host is stopping it for a hand-off that the previous
	// coordinator began.
	stopping bool
	handOff  *handOff // hand-off that is moving the shard, or nil
	asking   []*peer  // regions that wait for the shard's home
	// warm and former identify a previous host of the shard, from which the next host can fetch the
	// entities' states. The field warm holds that host while the shard has no owner. The value
	// moves to the field former when the shard is granted, and back if the new owner never starts
	// the shard.
	warm, former Home
	waits        bool // the shard is in Coordinator.unplaced, waiting for a host
	unannounced  bool // the shard's new home is queued for broadcast to all regions

	lingerGroups []Home
	reason       Reason  // why the shard was last placed or moved
	load         float64 // last measured load of the shard, possibly on an earlier host
	planned      Node    // next host of the shard as planned by LeastLoad, or zero
}

// stays reports whether the shard is running on a live owner and isn't being handed off, so that
// regions may send messages to the owner.
func (s *shard) stays() bool {
	return s.owner != nil && s.owner.registered && s.started && !s.stopping && s.handOff == nil
}

// pending is a grant that has been sent but may not have been confirmed.
type pending struct {
	grant Grant
	at    time.Time // when to resend the grant if it is still unconfirmed
}

// maxHomes is the maximum number of homes in one [Homes] message.
const maxHomes = 500

// give records region p as the owner of shard id, which must have no owner. It sends nothing.
func (c *Coordinator) give(id uint32, p *peer, epoch actor.Epoch) {
	s := &c.shards[id]
	s.owner, s.epoch, s.index = p, epoch, len(p.shards)
	s.started, s.stopping = false, false
	s.warm, s.former = Home{}, Home{}
	p.shards = append(p.shards, id)
	p.load += s.load
	c.owned++
	if p.host >= 0 && !c.hostsStale && c.counts(id) {
		c.hosts[p.host].Shards++
	}
}

// free records that shard id has no owner, and removes it from any hand-off.
func (c *Coordinator) free(id uint32) {
	s := &c.shards[id]
	p := s.owner
	if p == nil {
		return
	}
	c.endHandOff(id)
	delete(c.stuck, id)
	last := p.shards[len(p.shards)-1]
	p.shards[s.index] = last
	c.shards[last].index = s.index
	p.shards = p.shards[:len(p.shards)-1]
	s.owner, s.started, s.stopping = nil, false, false
	p.load -= s.load
	c.owned--
	if p.host >= 0 && !c.hostsStale && c.counts(id) {
		c.hosts[p.host].Shards--
	}
}

// allocate chooses a host for the unowned shard id, and returns its index in c.hosts. An index that
// is out of range means that the shard has to wait.
func (c *Coordinator) allocate(now time.Time, id uint32) int {
	s, hosts := &c.shards[id], c.candidates()
	if len(hosts) == 0 {
		return -1
	}
	if s.reason != ForBalance && s.reason != ForAllTypes {
		hosts = c.forAllocation(now)
	}
	i := c.choice(now, id, hosts)
	if i < 0 {
		i = c.askStrategy(id, hosts)
	}
	return i
}

// askStrategy returns the index of the host that the strategy chooses for shard id. The built-in
// strategies also use data that the [Strategy] interface doesn't pass: measured loads and the shard
// counts of other entity types.
func (c *Coordinator) askStrategy(id uint32, hosts []Host) int {
	switch s := c.Strategy.(type) {
	case LeastShards:
		return leastLoaded(hosts, c.othersOn(hosts))
	case LeastLoad:
		if c.shards[id].load > 0 && c.knowsLoads(s) {
			return c.allocateByLoad(id, hosts)
		}
	}
	return c.Strategy.Allocate(int(id), hosts)
}

// place grants a shard without an owner to a host, or puts it on the waiting list.
func (c *Coordinator) place(now time.Time, id uint32) {
	s := &c.shards[id]
	i := c.allocate(now, id)
	if i < 0 || i >= len(c.hosts) {
		if !s.waits {
			s.waits = true
			c.unplaced = append(c.unplaced, id)
		}
		return
	}
	c.Count++
	p, former := c.hostPeers[i], s.warm
	c.give(id, p, actor.Epoch{Cluster: c.Term.Cluster, Node: c.Term.Node, Count: c.Count})
	s.former, s.planned, s.reason = former, Node{}, cmp.Or(s.reason, FirstUse)
	c.grant(now, p, Grant{Shard: id, Epoch: s.epoch})
}

func (c *Coordinator) grant(now time.Time, p *peer, g Grant) {
	s := &c.shards[g.Shard]
	c.do(Send{To: p.node, Msg: HostShard{Header: c.header(), Grant: g, Session: p.session, Former: s.former, LingerGroups: slices.Clone(s.lingerGroups)}})
	c.grants = append(c.grants, pending{g, now.Add(c.Retry)})
}

// offered records where the next host of a shard can fetch the entities' states, when the owner p
// reports in m that it has given up the shard.
func (c *Coordinator) offered(p *peer, m Stopped) {
	id := m.Grant.Shard
	if id >= c.Shards || c.shards[id].owner != p || c.shards[id].epoch != m.Grant.Epoch {
		return
	}
	if s := &c.shards[id]; m.Warm {
		s.warm = c.home(id)
	} else if m.Unused && !s.started {
		s.warm = s.former
	}
}

// placeOffered assigns a host to each shard that has no owner, and whose states one of the regions
// offers. The previous coordinator may have stopped before it could send the next host there. An
// offer counts only if no later grant of its shard is known, because its states would be outdated.
func (c *Coordinator) placeOffered(now time.Time, regions ...*peer) {
	var offered []uint32
	for _, p := range regions {
		for _, g := range p.offers {
			if !p.registered || g.Shard >= c.Shards {
				continue
			}
			if s := &c.shards[g.Shard]; s.owner == nil && !g.Epoch.Older(s.epoch) {
				s.warm, s.epoch = homeOf(p.node, g), g.Epoch
				offered = append(offered, g.Shard)
				c.countAbove(g.Epoch)
			}
		}
	}
	for _, id := range offered {
		if c.shards[id].owner == nil {
			c.place(now, id)
		}
	}
}

// countAbove makes sure that new grants are newer than e. If they differ from e only in Count, they
// must continue above it.
func (c *Coordinator) countAbove(e actor.Epoch) {
	if e.Cluster == c.Term.Cluster && e.Node == c.Term.Node {
		c.Count = max(c.Count, e.Count)
	}
}

func (c *Coordinator) placePending(now time.Time) {
	if len(c.unplaced) == 0 || len(c.candidates()) == 0 {
		return
	}
	waiting := c.unplaced
	c.unplaced = nil
	for _, id := range waiting {
		s := &c.shards[id]
		s.waits = false
		if s.owner == nil {
			c.place(now, id)
		}
	}
}

// resend repeats the grants that haven't been confirmed. It also repeats the stop requests to
// regions that still host a shard under a superseded grant.
func (c *Coordinator) resend(now time.Time) {
	due := 0
	for due < len(c.grants) && !now.Before(c.grants[due].at) {
		due++
	}
	late := c.grants[:due]
	c.grants = c.grants[due:]
	for _, l := range late {
		if s := &c.shards[l.grant.Shard]; s.epoch == l.grant.Epoch && s.owner != nil && s.owner.registered && !s.started {
			c.grant(now, s.owner, l.grant)
		}
	}
	if len(c.staleGrants) == 0 || now.Before(c.staleGrantsAt) {
		return
	}
	c.staleGrantsAt = now.Add(c.Retry)
	for _, l := range c.staleGrants {
		c.do(Send{To: l.node, Msg: HandOff{Header: c.header(), Grant: l.grant, Must: true}})
	}
}

// confirm records that the region to which the shard id was granted has started to host it, and
// announces that home to the other regions.
//
// The home isn't announced earlier, because the region might never start the shard. Messages
// already sent there would then have to be forwarded, and later messages could overtake them.
func (c *Coordinator) confirm(id uint32) {
	s := &c.shards[id]
	if s.started {
		return
	}
	s.started = true
	if c.active {
		c.publishHome(id)
	}
}

// asked handles region p's request for the home of shard id. It answers at once or as soon as the
// home is known, and places the shard if it has no owner.
func (c *Coordinator) asked(now time.Time, p *peer, id uint32) {
	s := &c.shards[id]
	if c.active && s.stays() {
		c.tell(p, id)
		return
	}
	if !slices.Contains(s.asking, p) {
		s.asking = append(s.asking, p)
	}
	if c.active && s.owner == nil {
		c.place(now, id)
	} else if !c.active && !s.waits {
		s.waits = true
		c.unplaced = append(c.unplaced, id)
	}
}

// publishHome queues the home of shard id for the regions that have asked for it. All other regions
// receive it at the next tick.
func (c *Coordinator) publishHome(id uint32) {
	s := &c.shards[id]
	if !s.stays() {
		return
	}
	for _, p := range s.asking {
		c.tell(p, id)
	}
	s.asking = nil
	if !s.unannounced {
		s.unannounced = true
		c.unannounced = append(c.unannounced, id)
	}
}

func (c *Coordinator) home(id uint32) Home {
	s := &c.shards[id]
	return Home{Shard: id, Node: s.owner.node, Epoch: s.epoch}
}

// tell queues the home of shard id for region p. The next flush sends it.
func (c *Coordinator) tell(p *peer, id uint32) {
	if !p.registered {
		return
	}
	if len(p.tell) == 0 {
		c.toNotify = append(c.toNotify, p)
	}
	p.tell = append(p.tell, c.home(id))
}

// flush sends each region the shard locations that [Coordinator.tell] has queued for it. It
// normally runs after the coordinator has handled an event, so the locations are sent after any
// grants that the event caused.
func (c *Coordinator) flush() {
	for _, p := range c.toNotify {
		c.tellAll(p, p.tell)
		p.tell = nil
	}
	c.toNotify = c.toNotify[:0]
}

// tellAll sends homes to a region. The slice is shared between messages and must not be
// changed.
func (c *Coordinator) tellAll(p *peer, homes []Home) {
	if !p.registered {
		return
	}
	for batch := range slices.Chunk(homes, maxHomes) {
		c.do(Send{To: p.node, Msg: Homes{Header: c.header(), Homes: batch}})
	}
}

// allHomes returns the homes of all shards that aren't moving.
func (c *Coordinator) allHomes() (homes []Home) {
	for id := range c.shards {
		if c.shards[id].stays() {
			homes = append(homes, c.home(uint32(id)))
		}
	}
	return homes
}

// announce sends new homes to all regions, so that they know them even when there is no
// coordinator to ask.
func (c *Coordinator) announce() {
	if len(c.unannounced) == 0 {
		return
	}
	homes := make([]Home, 0, len(c.unannounced))
	for _, id := range c.unannounced {
		c.shards[id].unannounced = false
		if c.shards[id].stays() {
			homes = append(homes, c.home(id))
		}
	}
	c.unannounced = nil
	for _, p := range c.order {
		c.tellAll(p, homes)
	}
}

// Load lists the shards that the region on Node hosts, sorted by number.
type Load struct {
	Node   Node
	Shards []uint32
}

// Allocation returns the shards of every registered region; proxies have none.
func (c *Coordinator) Allocation() []Load {
	var all []Load
	for _, p := range c.order {
		if p.registered {
			all = append(all, Load{Node: p.node, Shards: slices.Sorted(slices.Values(p.shards))})
		}
	}
	return all
}
