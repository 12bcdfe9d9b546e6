package core

import (
	"slices"
	"time"
)

// A host may give up a shard while some of its entities still work. Those entities are a remnant, which has the
// name of the former grant. Three rules keep their ids from running twice:
//
//   - A region reports a remnant in the same message as the end of its grant, and in every registration. So a
//     coordinator that knows that the shard is free also knows the remnant.
//   - A grant names all remnants of its shard. The new host starts no entity before each remnant has named its ids,
//     and starts one of those ids only when the remnant has released it.
//   - The coordinator declares a remnant over when its region says so, or when that region's shards could get
//     new hosts: after the margin, or at the end of its lease.
//
// Only the remnant knows its ids, so no list has to survive a crash. This file has the coordinator's part, and
// lingering.go the region's.

// maxLingerGroups is the number of remnants from which a shard moves only if it has to.
const maxLingerGroups = 3

// movesByEntity reports whether every region that could get a shard, or run a coordinator, knows remnants.
func (c *Coordinator) movesByEntity() bool {
	c.candidates()
	return !c.hasOlderHosts
}

// setLingerGroups takes all remnants of a region.
func (c *Coordinator) setLingerGroups(p *peer, grants []Grant) {
	for _, g := range slices.Clone(p.lingerGroups) {
		if !slices.Contains(grants, g) {
			c.endLingerGroup(p, g)
		}
	}
	for _, g := range grants {
		c.addLingerGroup(p, g)
	}
}

func (c *Coordinator) addLingerGroup(p *peer, g Grant) {
	if g.Shard >= c.Shards || slices.Contains(p.lingerGroups, g) {
		return
	}
	s := &c.shards[g.Shard]
	p.lingerGroups = append(p.lingerGroups, g)
	s.lingerGroups = append(s.lingerGroups, homeOf(p.node, g))
}

func (c *Coordinator) endLingerGroup(p *peer, g Grant) {
	s, over := &c.shards[g.Shard], homeOf(p.node, g)
	p.lingerGroups = slices.DeleteFunc(p.lingerGroups, func(other Grant) bool { return other == g })
	s.lingerGroups = slices.DeleteFunc(s.lingerGroups, func(other Home) bool { return other == over })
	if s.owner != nil {
		c.declareOver(s.owner, []Home{over})
	}
}

// declareOver tells a region which of the remnants that it awaits no longer exist.
func (c *Coordinator) declareOver(p *peer, awaited []Home) {
	over := slices.DeleteFunc(slices.Clone(awaited), func(h Home) bool {
		return h.Shard >= c.Shards || slices.Contains(c.shards[h.Shard].lingerGroups, h)
	})
	if len(over) > 0 && c.active && p.registered && p.byEntity {
		c.do(Send{To: p.node, Msg: LingerGroupsOver{Head: c.head(), LingerGroups: over}})
	}
}

// placeOrphans gives a host to the shards that have remnants but no owner. Only a host collects their messages.
func (c *Coordinator) placeOrphans(now time.Time, p *peer) {
	for _, g := range p.lingerGroups {
		if c.shards[g.Shard].owner == nil {
			c.place(now, g.Shard)
		}
	}
}

// awareHost returns the index of the host with the fewest shards among those that know remnants, or -1.
func (c *Coordinator) awareHost() int {
	best := -1
	for i, p := range c.hostPeers {
		if p.byEntity && (best < 0 || compareLoad(c.hosts[i], c.hosts[best]) < 0) {
			best = i
		}
	}
	return best
}

func homeOf(n Node, g Grant) Home { return Home{Shard: g.Shard, Node: n, Epoch: g.Epoch} }
