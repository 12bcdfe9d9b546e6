package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// The registrations that a region sends, depending on its settings.
var (
	withFailover = Register{Session: 1, Failover: true}
	withLease    = Register{Session: 1}
	withoutLease = Register{}
)

// failoverScene is a coordinator with failover on a. The regions on a and b have failover too.
type failoverScene struct {
	*scene
	all     []membership.Member
	a, b, c Node
}

func newFailoverScene(t *testing.T) failoverScene {
	all := three()
	s := failoverScene{newScene(t, roster.New("", all[0].Node), all[0].Node), all, all[0].Node, all[1].Node, all[2].Node}
	s.Leased, s.Failover = true, true
	s.see(all)
	s.registers(s.a, withFailover)
	s.registers(s.b, withFailover)
	return s
}

// hostingScene is an active failoverScene in which c hosts shard 0.
func hostingScene(t *testing.T, c Register) failoverScene {
	s := newFailoverScene(t)
	s.registers(s.c, c, 0)
	if c.Session != 0 {
		s.reads(s.a, s.b, s.c)
	} else {
		s.reads(s.a, s.b)
	}
	require.True(t, s.Active())
	return s
}

func (s failoverScene) registers(n Node, m Register, shards ...uint32) []Effect {
	m.Header, m.Shards = s.from(n), s.Shards
	for _, shard := range shards {
		m.Hosted = append(m.Hosted, Hosted{Grant: Grant{Shard: shard, Epoch: term(1)}})
	}
	return s.gets(m)
}

// reads gives the coordinator the result of a read of the leases that begins a moment from now.
func (s failoverScene) reads(owners ...Node) []Effect {
	s.now = s.now.Add(time.Millisecond)
	return s.readSince(s.now, owners...)
}

func (s failoverScene) readSince(begun time.Time, owners ...Node) []Effect {
	var names []string
	for _, n := range owners {
		names = append(names, n.String())
	}
	s.Owners(s.now, begun, names)
	return s.Take()
}

func TestOnlyALeaseWithFailoverFreesTheShardsOfAMember(t *testing.T) {
	for _, c := range []struct {
		what               string
		coordinator, moves bool
		region             Register
	}{
		{"both have failover", true, true, withFailover},
		{"the region has only a lease", true, false, withLease},
		{"the region has no lease", true, false, withoutLease},
		{"the coordinator has only a lease", false, false, withFailover},
	} {
		t.Run(c.what, func(t *testing.T) {
			s := hostingScene(t, c.region)
			s.Failover = c.coordinator
			require.Empty(t, sends[HostShard](s.reads(s.a, s.b, s.c)))
			require.Equal(t, c.moves, len(sends[HostShard](s.reads(s.a, s.b))) > 0)
		})
	}
}

func TestAReadingFromBeforeASessionSaysNothingAboutIt(t *testing.T) {
	s := hostingScene(t, withFailover)
	begun := s.now.Add(time.Second)
	s.after(2 * time.Second)
	s.registers(s.c, Register{Session: 2, Failover: true}, 0)
	require.Empty(t, sends[HostShard](s.readSince(begun, s.a, s.b)))
	require.Empty(t, sends[HostShard](s.readSince(s.now, s.a, s.b)), "the order of the two is unknown")
	require.Len(t, sends[HostShard](s.reads(s.a, s.b)), 1)
}

func TestAllRegionsLearnTheNewHomeAtOnce(t *testing.T) {
	s := hostingScene(t, withFailover)
	effects := s.reads(s.a, s.b)
	host, granted := sentTo[HostShard](effects)[0], sends[HostShard](effects)[0].Grant
	require.True(t, term(1).Older(granted.Epoch))
	require.ElementsMatch(t, []Node{s.a, s.b, s.c}, sentTo[Homes](s.gets(Started{Header: s.from(host), Grant: granted})))
	require.Equal(t, []Node{s.b}, sentTo[Homes](s.registers(s.b, withFailover)), "that message may have been lost")
	s.after(retellFor)
	require.Empty(t, sentTo[Homes](s.registers(s.b, withFailover)))
}

func TestALapsedSessionGetsNoShards(t *testing.T) {
	s := hostingScene(t, withFailover)
	require.Equal(t, []Node{s.a}, sentTo[HostShard](s.reads(s.a)), "b has lapsed in the same reading")
	s.registers(s.c, withFailover, 0, 1) // c wakes up, unaware that its lease has lapsed
	require.Equal(t, []Node{s.a}, sentTo[HostShard](s.gets(GetHomes{Header: s.from(s.a), Shards: []uint32{1}})))
	s.registers(s.c, Register{Session: 2, Failover: true})
	require.Equal(t, []Node{s.c}, sentTo[HostShard](s.gets(GetHomes{Header: s.from(s.a), Shards: []uint32{2}})))
}

func TestALapseEndsTheLingerGroupsOfTheRegion(t *testing.T) {
	s := newFailoverScene(t)
	s.registers(s.c, Register{Session: 1, Failover: true, LingerGroups: []Grant{{Shard: 0, Epoch: term(1)}}})
	require.NotEmpty(t, sends[HostShard](s.reads(s.a, s.b, s.c))[0].LingerGroups)
	s.reads(s.a, s.b)
	require.Empty(t, s.shards[0].lingerGroups)
}

func TestAHostWithoutALeaseKeepsItsMarginBesideFailover(t *testing.T) {
	t.Run("it gets shards", func(t *testing.T) {
		s := hostingScene(t, withoutLease)
		require.Contains(t, sentTo[HostShard](s.gets(GetHomes{Header: s.from(s.a), Shards: []uint32{1, 2, 3, 4, 5}})), s.c)
	})
	t.Run("it dies in this term", func(t *testing.T) {
		s := hostingScene(t, withoutLease)
		s.see(s.all[:2])
		require.Empty(t, sends[HostShard](s.reads(s.a, s.b)))
		require.Len(t, sends[HostShard](s.after(s.Margin)), 1)
	})
	t.Run("it has died before this term", func(t *testing.T) {
		s := newFailoverScene(t)
		down := slices.Clone(s.all)
		down[2].Status = membership.Down
		s.see(down)
		s.reads(s.a, s.b)
		require.False(t, s.Active())
		s.see(s.all[:2])
		require.False(t, s.Active())
		s.after(s.Margin)
		require.True(t, s.Active())
	})
	t.Run("it may have died just before this node joined", func(t *testing.T) {
		self := three()[2]
		self.UpNumber = 5
		s := failoverScene{scene: newScene(t, roster.New("", self.Node), self.Node)}
		s.Leased, s.Failover = true, true
		s.see([]membership.Member{self})
		s.registers(self.Node, withFailover)
		s.reads(self.Node)
		require.False(t, s.Active())
		s.after(s.Margin)
		require.True(t, s.Active())
	})
	t.Run("a former holder of a lease has no margin", func(t *testing.T) {
		s := newFailoverScene(t)
		var l Leases
		l.Read(s.now, []lease.Record{{Version: 1, Owner: s.c.String()}})
		l.Read(s.now, []lease.Record{{Version: 2}})
		s.Holders(l.Holders())
		s.see(s.all[:2])
		s.reads(s.a, s.b)
		require.True(t, s.Active())
	})
}

func TestARegionWithoutItsLeaseTurnsGrantsDown(t *testing.T) {
	now, self := time.Unix(1000, 0), three()[0]
	r := NewRegion(RegionSettings{Self: self.Node, Shards: 8, Retry: time.Second, Refresh: time.Minute, Leased: true, Failover: true})
	members := roster.New("", self.Node)
	members.Update(now, []membership.Member{self})
	r.Members(now, members)
	seq := uint64(0)
	gets := func(g Grant, session uint64) []Effect {
		seq++
		r.Take()
		r.Receive(now, HostShard{Header: Header{From: self.Node, Term: term(2), Seq: seq}, Grant: g, Session: session})
		return r.Take()
	}
	effects := gets(Grant{Shard: 1, Epoch: term(3)}, 0)
	require.True(t, sends[Register](effects)[0].Draining)
	require.True(t, sends[Stopped](effects)[0].Unused)

	seq++
	r.Receive(now, Registered{Header: Header{From: self.Node, Term: term(2), Seq: seq}})
	r.Lease(now, 1)
	require.False(t, r.registration().Draining)
	used := Grant{Shard: 2, Epoch: term(4)}
	require.Len(t, sends[Started](gets(used, 1)), 1)
	r.Lease(now, 0)
	require.Empty(t, sends[Stopped](gets(used, 1)), "its entities are still stopping")
}

func TestNextEndReturnsTheEarliestFutureExpiryOfAHeldLease(t *testing.T) {
	t0 := time.Unix(1000, 0)
	a, b := lease.Record{Version: 1, Owner: "a", TTL: 3 * time.Second}, lease.Record{Version: 1, Owner: "b", TTL: 3 * time.Second}
	var l Leases
	l.Read(t0, []lease.Record{{Version: 1, TTL: time.Second}, a, a})
	l.Read(t0.Add(time.Second), []lease.Record{{Version: 1, TTL: time.Second}, b, a})
	require.Equal(t, t0.Add(3*time.Second), l.NextEnd(t0))
	require.Equal(t, t0.Add(4*time.Second), l.NextEnd(t0.Add(3*time.Second)))
	require.Zero(t, l.NextEnd(t0.Add(4*time.Second)))
}

// Hosts freeze and lose the store while they stay members. In the odd histories, half of the nodes have no leases.
func TestFailoverKeepsOneOwner(t *testing.T) {
	for seed := range short.Count(*histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, seed)
			s.leased, s.failover, s.mixed = true, true, seed%2 == 1
			s.Loss = []float64{0, 0.02, 0.2}[s.Random.IntN(3)]
			s.Stale = []float64{0, 0.05, 0.4}[s.Random.IntN(3)]
			s.begin()
			for range 3 + s.Random.IntN(8) {
				s.disturbFailover()
				s.Run(s.Jitter(10 * time.Second))
			}
			s.settle()
		})
	}
}

func (s *sim) disturbFailover() {
	hosts := slices.DeleteFunc(s.able(false), func(n *simNode) bool { return n.wake.After(s.Now) })
	if len(hosts) == 0 {
		s.join(false)
		return
	}
	n := hosts[s.Random.IntN(len(hosts))]
	switch fault := s.Random.IntN(9); {
	case fault < 2:
		s.join(s.Random.IntN(4) == 0)
	case fault == 2:
		s.leave(n)
	case fault == 3:
		s.crash(n)
	case fault == 4 && s.mixed:
		s.cut(n)
		s.After(10*time.Second, func() { s.die(n) }) // otherwise it would keep its lease
	case fault == 4:
		s.part(n)
	case fault == 5:
		for _, n := range hosts[s.Random.IntN(len(hosts)):] {
			n.blind = s.Now.Add(s.Jitter(10 * time.Second))
		}
	case !n.unleased:
		n.wake = s.Now.Add(s.Jitter(3 * simTTL))
		s.note("%v is frozen for %v", n.node.Addr, n.wake.Sub(s.Now))
	}
}
