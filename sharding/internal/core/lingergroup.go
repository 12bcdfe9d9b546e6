package core

import (
	"slices"
	"time"
)

// A host may give up a shard while some of its entities are still busy. Those entities form a
// linger group, which is identified by the former grant. Three rules prevent them from also
// starting on the new host:
//
//   - A region reports a linger group in the same message in which it gives up the grant, and in
//     every registration. So a coordinator that knows that the shard is free also knows of the
//     group.
//   - A grant lists all linger groups of its shard. The new host starts no entity until each group
//     has reported its entity ids, and starts a reported entity only after the group has released
//     it.
//   - The coordinator declares a group finished when its region reports that, or when that region's
//     shards could be reassigned: after the removal margin, or when its lease expires.
//
// Only the group itself knows its entity ids, so no list has to survive a crash. This file contains
// the coordinator's part, and lingering.go the region's.

// maxLingerGroups is the number of linger groups at which rebalancing stops moving a shard.
const maxLingerGroups = 3

// setLingerGroups replaces the recorded linger groups of region p with grants. Groups that are no
// longer listed are declared finished.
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

// declareOver tells region p which of the linger groups that it is waiting for (awaited) no longer
// exist, so that p can start their entities.
func (c *Coordinator) declareOver(p *peer, awaited []Home) {
	over := slices.DeleteFunc(slices.Clone(awaited), func(h Home) bool {
		return h.Shard >= c.Shards || slices.Contains(c.shards[h.Shard].lingerGroups, h)
	})
	if len(over) > 0 && c.active && p.registered {
		c.do(Send{To: p.node, Msg: LingerGroupsOver{Header: c.header(), LingerGroups: over}})
	}
}

// placeOrphans assigns a host to each shard that has a linger group on region p but no owner.
// Without a host, nobody would collect the lingering entities' messages.
func (c *Coordinator) placeOrphans(now time.Time, p *peer) {
	for _, g := range p.lingerGroups {
		if c.shards[g.Shard].owner == nil {
			c.place(now, g.Shard)
		}
	}
}

func homeOf(n Node, g Grant) Home { return Home{Shard: g.Shard, Node: n, Epoch: g.Epoch} }
