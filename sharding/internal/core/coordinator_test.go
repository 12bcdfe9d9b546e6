package core

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// scene is a fixture with a coordinator on node a, which the tests drive only by sending it messages.
type scene struct {
	*Coordinator
	t      *testing.T
	now    time.Time
	roster *roster.Roster
	seq    map[Node]uint64
}

func newScene(t *testing.T, r *roster.Roster, self Node) *scene {
	s := &scene{t: t, now: time.Unix(1000, 0), roster: r, seq: map[Node]uint64{}}
	s.Coordinator = NewCoordinator(s.now, CoordinatorSettings{
		Self: self, Term: term(2), Shards: 8, Margin: 3 * time.Second, Retry: time.Second,
		RebalanceEvery: 10 * time.Second, HoldMax: 8 * time.Second, HandOffsMin: 9,
	}, r, nil)
	return s
}

// see gives the coordinator a new view of the members.
func (s *scene) see(members []membership.Member, unreachable ...Node) []Effect {
	s.roster.Update(s.now, members)
	s.Members(s.now, s.roster, unreachable)
	return s.Take()
}

func (s *scene) after(d time.Duration) []Effect {
	s.now = s.now.Add(d)
	s.Tick(s.now)
	return s.Take()
}

func (s *scene) from(n Node) Header {
	s.seq[n]++
	return Header{From: n, Term: s.Term, Seq: s.seq[n]}
}

func (s *scene) gets(msg any) []Effect {
	s.Receive(s.now, msg)
	return s.Take()
}

// warmedUp repeats the registration of a region, as it does when the entities of its newest shard
// have started. Until then, the coordinator doesn't rebalance.
func (s *scene) warmedUp(n Node) {
	m := Register{Header: s.from(n), Shards: s.Shards}
	for _, id := range s.peers[n].shards {
		m.Hosted = append(m.Hosted, Hosted{Grant: Grant{Shard: id, Epoch: s.shards[id].epoch}})
	}
	s.gets(m)
}

// hosts registers a region that hosts the shards.
func (s *scene) hosts(n Node, shards ...uint32) []Effect {
	m := Register{Header: s.from(n), Shards: s.Shards}
	for _, shard := range shards {
		m.Hosted = append(m.Hosted, Hosted{Grant: Grant{Shard: shard, Epoch: grant(uint64(shard + 1)).Epoch}})
	}
	return s.gets(m)
}

// sentTo returns the nodes that get a message of the kind.
func sentTo[M any](effects []Effect) (nodes []Node) {
	for _, e := range effects {
		if s, ok := e.(Send); ok {
			if _, ok := s.Msg.(M); ok {
				nodes = append(nodes, s.To)
			}
		}
	}
	return nodes
}

// at returns the index of the first message of the kind among the effects, or -1.
func at[M any](effects []Effect) int {
	return slices.IndexFunc(effects, func(e Effect) bool {
		s, ok := e.(Send)
		if !ok {
			return false
		}
		_, ok = s.Msg.(M)
		return ok
	})
}

func TestANewCoordinatorGrantsNoShardWhileADeadHostMayStillRun(t *testing.T) {
	t.Run("a host died just before this node joined", func(t *testing.T) {
		self := three()[2]
		self.UpNumber = 5 // one of the four before it is missing
		s := newScene(t, roster.New("", self.Node), self.Node)
		s.see([]membership.Member{self})
		s.hosts(self.Node)
		require.Empty(t, sends[HostShard](s.gets(GetHomes{Header: s.from(self.Node), Shards: []uint32{1}})))
		require.Empty(t, sends[HostShard](s.after(2900*time.Millisecond)))
		require.Len(t, sends[HostShard](s.after(200*time.Millisecond)), 1, "a node that died before the margin has stopped")
	})
	t.Run("a host died just before this term", func(t *testing.T) {
		all := three()
		r := roster.New("", all[0].Node)
		r.Update(time.Unix(1000, 0), all)
		s := newScene(t, r, all[0].Node)
		s.see([]membership.Member{all[0], all[2]})
		s.hosts(all[0].Node)
		s.hosts(all[2].Node)
		require.Empty(t, sends[HostShard](s.gets(GetHomes{Header: s.from(all[0].Node), Shards: []uint32{1}})))
		require.Empty(t, sends[HostShard](s.after(2900*time.Millisecond)), "it may still host any shard")
		require.Len(t, sends[HostShard](s.after(200*time.Millisecond)), 1)
	})
}

// The oldest node keeps crashing, and each of its processes dies within the removal margin of the
// one before.
func TestHostsThatDiedWithoutShardsDoNotDelayANewCoordinator(t *testing.T) {
	for name, c := range map[string]struct {
		lastUp            uint64 // the crashing processes have the up-numbers 4 and 5
		registers, delays bool
	}{
		"they have registered":                        {lastUp: 5, registers: true},
		"they became Up after the coordinator":        {lastUp: 3},
		"one may have shards of the last coordinator": {lastUp: 4, delays: true},
	} {
		t.Run(name, func(t *testing.T) {
			all := three()
			crashing, healthy := all[0], all[1:]
			r := roster.New("", healthy[0].Node)
			r.Update(time.Unix(1000, 0), all)
			s := newScene(t, r, healthy[0].Node)
			s.LastUp = c.lastUp
			s.see(healthy)
			s.hosts(healthy[0].Node)
			s.hosts(healthy[1].Node)
			for i := range uint64(2) {
				s.after(time.Second)
				crashing.UID, crashing.UpNumber = 100+i, 4+i
				s.see(append(slices.Clone(healthy), crashing))
				if c.registers {
					s.hosts(crashing.Node)
				}
				s.see(healthy)
			}
			s.after(900 * time.Millisecond)
			require.False(t, s.Active(), "the first process may still host any shard")
			s.after(200 * time.Millisecond)
			require.Equal(t, !c.delays, s.Active())

			s.after(s.Margin)
			require.True(t, s.Active())
			require.Len(t, s.peers, len(healthy), "an active coordinator forgets the dead")
		})
	}
}

// settled returns a coordinator on a with regions on a, b and c, of which b hosts shards 1 and 2.
func settled(t *testing.T) (s *scene, a, b, c Node) {
	all := three()
	s = newScene(t, roster.New("", all[0].Node), all[0].Node)
	s.see(all)
	a, b, c = all[0].Node, all[1].Node, all[2].Node
	s.hosts(a)
	s.hosts(c)
	s.hosts(b, 1, 2)
	s.after(250 * time.Millisecond)
	require.True(t, s.Active())
	return s, a, b, c
}

func TestARegionThatLeavesIsGrantedNothing(t *testing.T) {
	s, a, b, c := settled(t)
	s.hosts(a, 3, 4, 5)
	s.gets(Register{Header: s.from(c), Shards: s.Shards, Leaving: true}) // its node is still Up
	effects := s.gets(GetHomes{Header: s.from(a), Shards: []uint32{6}})
	require.Equal(t, []Node{b}, sentTo[HostShard](effects), "though c hosts nothing")
}

func TestARebalanceStopsAShardOnlyAfterAllRegionsBufferItsMessages(t *testing.T) {
	s, a, b, c := settled(t)
	effects := s.after(10 * time.Second) // b has two shards, the others none
	require.ElementsMatch(t, []Node{a, b, c}, sentTo[BeginHandOff](effects))
	order := sends[BeginHandOff](effects)[0]
	for _, n := range []Node{a, b} {
		require.Empty(t, sends[HandOff](s.gets(Held{Header: s.from(b), HandOff: order.ID, Region: n})))
	}
	require.Empty(t, sends[HandOff](s.after(time.Second)), "c may still send to the owner")
	require.Len(t, sends[HandOff](s.gets(Held{Header: s.from(b), HandOff: order.ID, Region: c})), 1)
}

// everChanging is a strategy that always wants to move shards.
type everChanging struct{ LeastShards }

func (everChanging) Rebalance(owners []int, _ []Host) []int {
	for id, host := range owners {
		if host >= 0 {
			return []int{id, id}
		}
	}
	return []int{0, -1, len(owners)}
}

func TestAShardMovesOnceInARound(t *testing.T) {
	s, a, b, c := settled(t)
	s.Strategy = everChanging{}
	var moved []uint32
	effects := s.after(10 * time.Second)
	for has[Send](effects) && at[BeginHandOff](effects) >= 0 {
		order := sends[BeginHandOff](effects)[0]
		require.Len(t, order.Shards, 1)
		moved = append(moved, order.Shards[0])
		require.Less(t, len(moved), 3, "%v", moved)
		old := Grant{Shard: order.Shards[0], Epoch: s.shards[order.Shards[0]].epoch}
		for _, n := range []Node{a, b, c} {
			s.gets(Held{Header: s.from(order.Owner), HandOff: order.ID, Region: n})
		}
		granted := s.gets(Stopped{Header: s.from(order.Owner), Grant: old})
		s.gets(Started{Header: s.from(sentTo[HostShard](granted)[0]), Grant: sends[HostShard](granted)[0].Grant})
		s.warmedUp(sentTo[HostShard](granted)[0])
		effects = s.after(250 * time.Millisecond)
	}
	require.Equal(t, []uint32{1, 2}, moved)
	require.Equal(t, []uint32{1}, sends[BeginHandOff](s.after(10 * time.Second))[0].Shards, "the next round begins anew")
}

func TestAShardThatCanNotStopStays(t *testing.T) {
	s, a, b, c := settled(t)
	order := sends[BeginHandOff](s.after(10 * time.Second))[0]
	for _, n := range []Node{a, b, c} {
		s.gets(Held{Header: s.from(b), HandOff: order.ID, Region: n})
	}
	stuck := Grant{Shard: order.Shards[0], Epoch: grant(uint64(order.Shards[0] + 1)).Epoch}
	effects := s.gets(Kept{Header: s.from(b), Grant: stuck})
	require.Subset(t, sentTo[Homes](effects), []Node{a, b, c}, "all regions send to it again")
	effects = s.after(250 * time.Millisecond)
	require.NotContains(t, sends[BeginHandOff](effects)[0].Shards, stuck.Shard, "another one moves in its place")
}

func TestAnOperatorMovesAShard(t *testing.T) {
	s, a, b, c := settled(t)
	require.ErrorContains(t, s.Move(s.now, 8, c), "only 0 to 7")
	require.ErrorContains(t, s.Move(s.now, 1, Node{Addr: "d", UID: 1}), "takes no shards")
	require.NoError(t, s.Move(s.now, 2, c))
	order := sends[BeginHandOff](s.Take())[0]
	require.Equal(t, []uint32{2}, order.Shards)
	require.ErrorContains(t, s.Move(s.now, 2, a), "moving already")
	for _, n := range []Node{a, b, c} {
		s.gets(Held{Header: s.from(b), HandOff: order.ID, Region: n})
	}
	require.Equal(t, []Node{c}, sentTo[HostShard](s.gets(Stopped{Header: s.from(b), Grant: Grant{Shard: 2, Epoch: grant(3).Epoch}})),
		"though a has no shards, and comes first")
	s.gets(Started{Header: s.from(c), Grant: Grant{Shard: 2, Epoch: s.shards[2].epoch}})

	for _, id := range []uint32{3, 4} { // c gets more than its share
		require.NoError(t, s.Move(s.now, id, c))
		s.gets(Started{Header: s.from(c), Grant: Grant{Shard: id, Epoch: s.shards[id].epoch}})
	}
	s.warmedUp(c)
	require.Empty(t, sends[BeginHandOff](s.after(10*time.Second)), "what an operator has placed stays")
	moved := sends[BeginHandOff](s.after(time.Hour))
	require.NotEmpty(t, moved, "after an hour the strategy decides again")
	require.Equal(t, c, moved[0].Owner)
}

func TestALeavingRegionCannotCancelAHandOff(t *testing.T) {
	s, _, b, _ := settled(t)
	s.gets(Register{Header: s.from(b), Shards: s.Shards, Leaving: true, Hosted: []Hosted{{Grant: grant(2)}}})
	s.gets(Kept{Header: s.from(b), Grant: grant(2)})
	require.Len(t, s.handOffs, 1)
}

// The coordinator doesn't wait for a node that has no region.
func TestANodeWithoutARegionIsNotWaitedFor(t *testing.T) {
	all := three()
	s := newScene(t, roster.New("", all[0].Node), all[0].Node)
	s.see(all)
	s.hosts(all[0].Node)
	s.hosts(all[1].Node)
	require.False(t, s.Active())
	s.Absent(s.now, all[2].Node)
	require.True(t, s.Active())
	s.hosts(all[2].Node, 4)
	require.Equal(t, all[2].Node, s.Allocation()[2].Node, "it takes part as soon as it has one")
}

func TestRegionsWithAnotherNumberOfShardsTakeNoPart(t *testing.T) {
	all := three()
	t.Run("the odd one", func(t *testing.T) {
		s, a, b, _ := settled(t)
		s.hosts(a, 3, 4, 5)
		s.see(append(slices.Clone(all), member("d", "", membership.Up)))
		d := member("d", "", membership.Up).Node
		refused := sends[Refused](s.gets(Register{Header: s.from(d), Shards: 16}))
		require.EqualValues(t, 8, refused[0].Shards)
		require.NotContains(t, s.gets(GetHomes{Header: s.from(b), Shards: []uint32{0, 6, 7}}), d)
		require.Len(t, s.Allocation(), 3)
	})
	t.Run("the coordinator's own node", func(t *testing.T) {
		s := newScene(t, roster.New("", all[0].Node), all[0].Node)
		s.see(all)
		s.hosts(all[0].Node)
		m := Register{Header: s.from(all[1].Node), Shards: 16, Hosted: []Hosted{{Grant: grant(1)}}}
		require.Equal(t, []Node{all[0].Node}, sentTo[Refused](s.gets(m)), "the regions that host shards decide")
		s.gets(Register{Header: s.from(all[2].Node), Shards: 16})
		require.True(t, s.Active())
		require.Len(t, s.Allocation(), 2)
	})
}

// The only region that hosts shards is configured with a different number of shards than the others,
// and dies. If its number still counted, the coordinator would refuse all other regions.
func TestTheShardCountOfADeadHostNoLongerAppliesAfterTheMargin(t *testing.T) {
	all := three()
	s := newScene(t, roster.New("", all[0].Node), all[0].Node)
	s.see(all)
	s.gets(Register{Header: s.from(all[0].Node), Shards: 8})
	s.gets(GetHomes{Header: s.from(all[0].Node), Shards: []uint32{7}})
	s.gets(Register{Header: s.from(all[1].Node), Shards: 5, Hosted: []Hosted{{Grant: grant(1)}}})
	s.gets(Register{Header: s.from(all[2].Node), Shards: 8})
	require.True(t, s.Active())
	s.see([]membership.Member{all[0], all[2]})
	again := func(n Node) []Effect { return s.gets(Register{Header: s.from(n), Shards: 8}) }
	require.NotEmpty(t, sends[Refused](again(all[2].Node)), "its shards have an owner until the margin is over")
	s.now = s.now.Add(time.Minute)
	s.Tick(s.now)
	require.NotEmpty(t, sends[Refused](s.gets(Register{Header: s.from(all[0].Node), Shards: 9, Proxy: true})), "a proxy decides nothing")
	require.NotEmpty(t, sends[Registered](again(all[2].Node)))
	require.NotEmpty(t, sends[Registered](again(all[0].Node)))
	require.NotEmpty(t, sends[HostShard](s.gets(GetHomes{Header: s.from(all[0].Node), Shards: []uint32{7}})))
}

func TestARegionReportsAShardCountMismatchOnceAndClearsItWhenAccepted(t *testing.T) {
	s := newStaleRegion(t)
	effects := s.gets(Refused{Header: s.at(3), Shards: 64})
	require.Contains(t, effects, ShardCountMismatch{Shards: 64})
	require.NotContains(t, s.gets(Refused{Header: s.at(3), Shards: 64}), ShardCountMismatch{Shards: 64}, "it is said once")
	require.Contains(t, s.gets(Registered{Header: s.at(4)}), ShardCountMismatch{})
	s.gets(Refused{Header: s.at(5), Shards: 64})
	s.Leave(s.now)
	require.True(t, has[LeaveDone](s.Take()), "it has nothing to hand over")
}

func TestARegionResumesAShardThatDoesNotStop(t *testing.T) {
	s := newStaleRegion(t)
	s.hosts(1)
	s.gets(HandOff{Header: s.at(2), Grant: grant(1)})
	s.ShardStuck(grant(1))
	effects := s.Take()
	require.Contains(t, effects, ResumeShard{Shard: 1})
	require.Equal(t, grant(1), sends[Kept](effects)[0].Grant)
	require.Equal(t, []Hosted{{Grant: grant(1)}}, s.Hosted())
	effects = s.gets(HandOff{Header: s.at(2), Grant: grant(1)}) // sent before the coordinator knew
	require.False(t, has[StopShard](effects))
	require.Equal(t, grant(1), sends[Kept](effects)[0].Grant)
	s.gets(HandOff{Header: s.at(2), Grant: grant(1), Must: true})
	s.ShardStuck(grant(1))
	require.Empty(t, s.Take(), "another node has a newer grant, or this node leaves")
}

func TestARegionBuffersAShardsMessagesBeforeItAcknowledgesAHandOff(t *testing.T) {
	s := newStaleRegion(t)
	s.gets(Homes{Header: s.at(2), Homes: []Home{{Shard: 1, Node: s.c, Epoch: grant(1).Epoch}}})
	effects := s.gets(BeginHandOff{Header: s.at(2), ID: 1, Owner: s.c, Shards: []uint32{1}})
	require.Equal(t, Hold{Shard: 1}, effects[0])
	require.Equal(t, 1, at[LastSent](effects))
}

func TestARegionLeavesWhenItHoldsNoMessages(t *testing.T) {
	s := newStaleRegion(t)
	s.Want(s.now, 1)
	s.Leave(s.now)
	s.Take()
	require.False(t, has[LeaveDone](s.gets(Released{s.at(2)})), "messages still wait here")
	effects := s.gets(Homes{Header: s.at(2), Homes: []Home{{Shard: 1, Node: s.c, Epoch: grant(1).Epoch}}})
	require.True(t, has[Open](effects))
	require.True(t, has[LeaveDone](effects))
}

func TestNobodyHearsWhereAShardIsWhileItMoves(t *testing.T) {
	s, a, b, c := settled(t)
	moving := sends[BeginHandOff](s.after(10 * time.Second))[0].Shards[0]
	require.Empty(t, sends[Homes](s.gets(GetHomes{Header: s.from(c), Shards: []uint32{moving}})))
	d := member("d", "", membership.Up)
	d.UpNumber = 4
	s.see(append(three(), d))
	for _, m := range sends[Homes](s.hosts(d.Node)) {
		require.False(t, slices.ContainsFunc(m.Homes, func(h Home) bool { return h.Shard == moving }))
	}
	for _, n := range []Node{a, b, c} {
		s.gets(Held{Header: s.from(b), HandOff: 1, Region: n})
	}
	granted := s.gets(Stopped{Header: s.from(b), Grant: Grant{Shard: moving, Epoch: grant(uint64(moving + 1)).Epoch}})
	to := sentTo[HostShard](granted)[0]
	told := s.gets(Started{Header: s.from(to), Grant: sends[HostShard](granted)[0].Grant})
	require.Equal(t, []Node{c}, sentTo[Homes](told), "the region that asked learns the new home at once")
}

// A leaving region reports that it hosts a shard, and another region waits for that shard.
func TestAWaitingRegionLearnsAShardsHostBeforeItsHandOffBegins(t *testing.T) {
	s, a, _, c := settled(t)
	granted := s.gets(GetHomes{Header: s.from(a), Shards: []uint32{6}})
	s.gets(GetHomes{Header: s.from(c), Shards: []uint32{6}})
	owner, asker := sentTo[HostShard](granted)[0], a
	if owner == a {
		asker = c
	}
	effects := s.gets(Register{Header: s.from(owner), Shards: s.Shards, Leaving: true, Hosted: []Hosted{{Grant: sends[HostShard](granted)[0].Grant}}})
	effects = slices.DeleteFunc(effects, func(e Effect) bool { m, ok := e.(Send); return ok && m.To != asker })
	require.NotEqual(t, -1, at[Homes](effects))
	require.Less(t, at[Homes](effects), at[BeginHandOff](effects))
}
