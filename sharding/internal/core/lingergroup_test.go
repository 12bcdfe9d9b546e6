package core

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

// In the simulation, each shard has a second entity, which may be busy at a hand-off.

// simLingerGroup is a busy entity that has stayed behind.
type simLingerGroup struct {
	runs    bool
	session uint64
}

// linger makes the busy entity of a stopping shard a linger group.
func (s *sim) linger(n *simNode, shard uint32) {
	slot := &n.slots[shard]
	g := Grant{Shard: shard, Epoch: slot.epoch}
	s.note("%v keeps a linger group of %d under %v", n.node.Addr, shard, g.Epoch)
	s.lingered++
	n.lingerGroups[g] = &simLingerGroup{runs: true, session: slot.session}
	s.finish(n, g, s.Jitter(40*time.Second))
	n.region.ShardLingers(s.Now, g)
}

// finish ends the work of a linger group after some time. A linger group that nobody collects stops later.
func (s *sim) finish(n *simNode, g Grant, after time.Duration) {
	s.After(after, func() {
		if m := n.lingerGroups[g]; m != nil {
			m.runs = false
		}
	})
	s.After(after+8*time.Second, func() { s.awake(n, func() { s.stopLingerGroup(n, g) }) })
}

func (s *sim) stopLingerGroup(n *simNode, g Grant) {
	if n.alive && n.lingerGroups[g] != nil {
		delete(n.lingerGroups, g)
		n.region.LingerGroupStopped(s.Now, g)
		s.carryOut(n)
	}
}

func (s *sim) hurried(n *simNode, e HurryLingerGroup) {
	if e.Urgency == Soon {
		s.finish(n, e.Grant, s.Jitter(8*time.Second))
		return
	}
	n.lingerGroups[e.Grant].runs = false
	s.finish(n, e.Grant, 0)
}

// collect asks the linger groups of a hosted shard until they are over.
func (s *sim) collect(n *simNode, g Grant) {
	slot := &n.slots[g.Shard]
	if !n.alive || !slot.hosted || slot.epoch != g.Epoch || len(slot.awaits) == 0 {
		return
	}
	for _, h := range slices.Clone(slot.awaits) {
		i := slices.IndexFunc(s.nodes, func(o *simNode) bool { return o.node == h.Node })
		holder, of := s.nodes[i], Grant{Shard: h.Shard, Epoch: h.Epoch}
		if m := holder.lingerGroups[of]; holder.alive && s.reaches(n, h.Node) && (m == nil || !m.runs) {
			s.stopLingerGroup(holder, of)
			n.region.LingerGroupCollected(h)
			s.released(n, h)
		}
	}
	s.After(time.Second, func() { s.awake(n, func() { s.collect(n, g) }) })
}

func (s *sim) released(n *simNode, h Home) {
	slot := &n.slots[h.Shard]
	slot.awaits = slices.DeleteFunc(slot.awaits, func(other Home) bool { return other == h })
	s.checkBusyEntity(n, h.Shard)
}

// checkBusyEntity checks that the busy entity of a shard runs nowhere else, if it may start on a node.
func (s *sim) checkBusyEntity(n *simNode, shard uint32) {
	if len(n.slots[shard].awaits) > 0 || !s.runs(n, shard) {
		return
	}
	for _, o := range s.nodes {
		for g, m := range o.lingerGroups {
			twice := o.alive && g.Shard == shard && m.runs && s.during(o, m.session)
			s.require(!twice, "seed %d: an entity of shard %d lingers on %v while it starts on %v", s.seed, shard, o.node, n.node)
		}
	}
}

// withLingerGroup returns a coordinator whose shard 1 has just left a linger group on a, and the grant to the next host.
func withLingerGroup(t *testing.T, now time.Time) (*Coordinator, Send) {
	c := of(t, now, member("a", "", membership.Up), member("b", "", membership.Up))
	g := Grant{Shard: 1, Epoch: c.shards[1].epoch}
	c.Take()
	c.Receive(now, Stopped{Header: Header{From: c.Self, Term: c.Term, Seq: 2}, Grant: g, Lingers: true})
	effects := c.Take()
	require.Equal(t, []Home{homeOf(c.Self, g)}, sends[HostShard](effects)[0].LingerGroups)
	return c, effects[0].(Send)
}

func TestALingerGroupIsOverOnlyWhenItsRegionSaysSo(t *testing.T) {
	now := time.Unix(1000, 0)
	c, granted := withLingerGroup(t, now)
	awaits := granted.Msg.(HostShard).LingerGroups
	c.Receive(now, Register{Header: Header{From: granted.To, Term: c.Term, Seq: 2}, Shards: 9, Awaits: awaits})
	require.Empty(t, sends[LingerGroupsOver](c.Take()))
	c.Receive(now, Register{Header: Header{From: c.Self, Term: c.Term, Seq: 3}, Shards: 9})
	require.Equal(t, awaits, sends[LingerGroupsOver](c.Take())[0].LingerGroups)
}

func TestTheLingerGroupOfADeadHostIsOverOnlyAfterTheMargin(t *testing.T) {
	now, all := time.Unix(1000, 0), three()
	c := of(t, now, all...)
	c.Margin = 3 * time.Second
	c.Receive(now, Register{Header: Header{From: all[1].Node, Term: c.Term, Seq: 2}, Shards: 9, LingerGroups: []Grant{{Shard: 1}}})
	c.Take()
	members := c.roster.Clone()
	members.Update(now, slices.Delete(all, 1, 2))
	c.Members(now, members, nil)
	c.Tick(now.Add(2 * time.Second))
	require.Empty(t, sends[LingerGroupsOver](c.Take()))
	c.Tick(now.Add(3 * time.Second))
	require.Len(t, sends[LingerGroupsOver](c.Take()), 1)
}

// The region has heard of the new coordinator, but that hasn't acknowledged its registration yet.
func TestAChangeOfCoordinatorGivesLingeringEntitiesNoDeadline(t *testing.T) {
	s := newStaleRegion(t)
	s.hosts(1)
	s.gets(HandOff{Header: s.at(2), Grant: grant(1), ByEntity: true})
	s.gets(Query{Header: s.at(3)})
	s.ShardLingers(s.now, grant(1))
	effects := s.Take()
	require.False(t, has[HurryLingerGroup](effects))
	require.True(t, sends[Stopped](effects)[0].Lingers)
}
