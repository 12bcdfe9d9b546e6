package core

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/short"
)

const simTTL = 5 * time.Second

// tenant holds the lease state of a simulated node.
type tenant struct {
	unleased          bool
	session, sessions uint64
	slot              int
	until             time.Time // the time until which the node relies on its lease
	busy              bool      // a request to the store is in progress
	blind             time.Time // the node can't reach the store until this time
	leases            Leases
	acting, formerly  uint64 // the sessions during which the coordinator and the zombie may act

	apart bool      // cut off from all others permanently
	wake  time.Time // the node is frozen until this time
}

func (t tenant) singletonMargin() time.Duration {
	if t.unleased {
		return simMargin
	}
	return 0
}

// awake runs f now or, if the node is frozen, when it wakes up.
func (s *sim) awake(n *simNode, f func()) {
	if d := n.wake.Sub(s.Now); d > 0 {
		s.After(d, func() { s.awake(n, f) })
		return
	}
	f()
}

func (s *sim) reaches(n *simNode, to Node) bool {
	return n.node == to || !n.apart && !slices.ContainsFunc(s.nodes, func(o *simNode) bool { return o.node == to && o.apart })
}

// runs reports whether the entities of a shard would still handle a message. They check the lease
// against the clock before each message.
func (s *sim) runs(n *simNode, shard uint32) bool {
	return n.slots[shard].hosted && s.during(n, n.slots[shard].session)
}

func (s *sim) during(n *simNode, session uint64) bool {
	return n.unleased || session == n.session && s.Now.Before(n.until)
}

// coordinators returns the coordinators on a node that are allowed to act.
func (s *sim) coordinators(n *simNode) (all []*Coordinator) {
	if n.coord != nil && n.acting != 0 && !s.during(n, n.acting) {
		n.count, n.coord = n.coord.LastCount(), nil
	}
	if n.formerly != 0 && !s.during(n, n.formerly) {
		n.zombie = nil
	}
	for _, c := range []*Coordinator{n.coord, n.zombie} {
		if c != nil {
			all = append(all, c)
		}
	}
	return all
}

// rent makes a node acquire and renew its lease, and read the leases of all other nodes.
func (s *sim) rent(n *simNode) {
	if n.unleased {
		return
	}
	s.every(n, simTTL/10, func() {
		if n.session != 0 && !s.Now.Before(n.until) {
			s.note("%v has lost its lease", n.node.Addr)
			n.session = 0
			n.region.Lease(s.Now, 0)
			s.carryOut(n)
		}
		if !n.busy && s.Now.After(n.blind) {
			n.busy = true
			s.ask(n, s.renew(n))
			s.ask(n, s.look(n))
		}
	})
}

// ask simulates a round trip to the store. It runs there after a random delay, and the function that
// there returns after another delay, once the node is awake.
func (s *sim) ask(n *simNode, there func() (here func())) {
	s.After(s.Jitter(300*time.Millisecond), func() {
		here := there()
		s.After(s.Jitter(300*time.Millisecond), func() { s.awake(n, here) })
	})
}

func (s *sim) renew(n *simNode) func() func() {
	begun, session, owner := s.Now, n.session, n.node.String()
	return func() func() {
		i, ok := n.slot, session != 0
		if ok {
			ok = s.store[i].Owner == owner
		} else {
			i = slices.IndexFunc(s.store, func(r lease.Record) bool { return r.Owner == "" })
			if n.alive {
				ok = true
				if i < 0 {
					i, s.store = len(s.store), append(s.store, lease.Record{TTL: simTTL})
				}
			}
		}
		if ok {
			s.store[i].Owner = owner
			s.store[i].Version++
		}
		return func() {
			n.busy = false
			until := begun.Add(simTTL * 9 / 10)
			switch {
			case !ok || !n.alive || session != n.session || !s.Now.Before(until):
			case session == 0:
				n.sessions++
				n.session, n.slot, n.until = n.sessions, i, until
				n.region.Lease(s.Now, n.session)
				s.carryOut(n)
			default:
				n.until = until
			}
		}
	}
}

func (s *sim) look(n *simNode) func() func() {
	begun, session := s.Now, n.session
	return func() func() {
		found := slices.Clone(s.store)
		return func() {
			if !n.alive || session == 0 || !s.during(n, session) {
				return
			}
			for _, i := range n.leases.Read(s.Now, found) {
				if s.store[i] == found[i] {
					s.note("%v ends the lease of %v", n.node.Addr, found[i].Owner)
					s.store[i].Owner, found[i].Owner = "", ""
					s.store[i].Version++
				}
			}
			var owners []string
			for _, r := range found {
				if r.Owner != "" {
					owners = append(owners, r.Owner)
				}
			}
			if n.coord != nil && n.acting == 0 {
				n.acting = session
			}
			for _, c := range s.coordinators(n) {
				c.Holders(n.leases.Holders())
				c.Owners(s.Now, begun, owners)
			}
			s.carryOut(n)
		}
	}
}

// part cuts a node off permanently, and may freeze it for a while. The others declare it dead. It
// declares them dead too, and continues alone in its own cluster.
func (s *sim) part(n *simNode) {
	if n.going {
		return
	}
	s.note("%v is cut off", n.node.Addr)
	n.going, n.apart = true, true
	s.apart = s.Now.Add(40*time.Second + 60*time.Second) // it lives for 40 s at most
	if s.Random.IntN(2) == 0 {
		n.wake = s.Now.Add(s.Jitter(15 * time.Second))
	}
	s.After(s.Jitter(3*time.Second), func() {
		s.set(n.node, membership.Down)
		s.remove(n.node)
	})
	s.After(s.Jitter(3*time.Second), func() {
		s.awake(n, func() {
			if !n.alive {
				return
			}
			n.seen = math.MaxInt
			n.roster.Update(s.Now, []membership.Member{n.roster.Self()})
			n.region.Members(s.Now, n.roster)
			s.startCoordinator(n)
		})
	})
	s.After(s.Jitter(40*time.Second), func() { s.die(n) })
}

// With leases, each shard has a single owner even without a removal margin. Nodes are cut off and
// frozen, wake up, continue in their own clusters, and lose their leases because the store doesn't
// answer.
func TestLeasesAloneKeepOneOwner(t *testing.T) {
	for seed := range short.Count(*histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, seed)
			s.leased = true
			s.Loss = []float64{0, 0.02, 0.2}[s.Random.IntN(3)]
			s.Stale = []float64{0, 0.05, 0.4}[s.Random.IntN(3)]
			s.begin()
			for range 3 + s.Random.IntN(8) {
				hosts := s.able(false)
				if len(hosts) == 0 {
					s.join(false)
					continue
				}
				n := hosts[s.Random.IntN(len(hosts))]
				switch s.Random.IntN(8) {
				case 0, 1:
					s.join(s.Random.IntN(4) == 0)
				case 2:
					s.leave(n)
				case 3:
					s.crash(n)
				case 4:
					s.part(n)
				case 5:
					s.restartCoordinator()
				case 6:
					s.part(hosts[0]) // the coordinator's node
				case 7:
					for _, n := range hosts[:1+s.Random.IntN(len(hosts))] {
						n.blind = s.Now.Add(s.Jitter(10 * time.Second))
					}
				}
				s.Run(s.Jitter(10 * time.Second))
			}
			s.settle()
		})
	}
}

func TestAGrantCountsForOneSession(t *testing.T) {
	now, self := time.Unix(1000, 0), three()[0]
	r := NewRegion(RegionSettings{Self: self.Node, Shards: 8, Retry: time.Second, Refresh: time.Minute, Leased: true})
	members := roster.New("", self.Node)
	members.Update(now, []membership.Member{self})
	r.Members(now, members)
	seq := uint64(0)
	header := func() Header { seq++; return Header{From: self.Node, Term: term(2), Seq: seq} }
	r.Receive(now, Registered{Header: header()})
	hosts := func(n uint64, session uint64) bool {
		r.Take()
		r.Receive(now, HostShard{Header: header(), Grant: grant(n), Session: session})
		return slices.ContainsFunc(r.Take(), func(e Effect) bool { _, ok := e.(StartShard); return ok })
	}
	require.False(t, hosts(1, 0), "it has no lease")
	r.Lease(now, 1)
	require.True(t, hosts(2, 1))
	r.Lease(now, 0)
	require.Contains(t, r.Take(), StopShard{Shard: grant(2).Shard, Now: true})
	r.ShardStopped(now, grant(2).Shard)
	require.False(t, hosts(3, 1))
	r.Lease(now, 2)
	require.False(t, hosts(4, 1), "it was granted before the lease was lost")
	require.True(t, hosts(5, 2))
}

// leasedScene is a coordinator on a. The regions on a, b and c have leases, which it hasn't read.
func leasedScene(t *testing.T) (s *scene, all []membership.Member, owners []string) {
	all = three()
	s = newScene(t, roster.New("", all[0].Node), all[0].Node)
	s.Leased = true
	s.see(all)
	for _, m := range all {
		s.gets(Register{Header: s.from(m.Node), Shards: s.Shards, Session: 1})
		owners = append(owners, m.Node.String())
	}
	return s, all, owners
}

func TestOnlyAReadingAfterADeathTellsThatTheLeaseIsOver(t *testing.T) {
	s, all, owners := leasedScene(t)
	require.Empty(t, sends[HostShard](s.gets(GetHomes{Header: s.from(all[0].Node), Shards: []uint32{0, 1, 2}})), "the leases aren't known")
	read := func(begun time.Time, owners ...string) []Effect {
		s.Owners(s.now, begun, owners)
		return s.Take()
	}
	require.Len(t, sends[HostShard](read(s.now, owners...)), 3, "one for each")
	before := s.now
	s.after(time.Second)
	s.see(all[:2])
	require.Empty(t, sends[HostShard](read(before, owners[:2]...)), "the reading began before the host was dead")
	require.Empty(t, sends[HostShard](read(s.now.Add(time.Millisecond), owners...)))
	require.NotEmpty(t, sends[HostShard](read(s.now.Add(time.Millisecond), owners[:2]...)))
}

// A region without a lease ignores grants, so messages for shards granted to it would have to wait.
func TestARegionIsGrantedShardsWhileItHasALease(t *testing.T) {
	s, all, owners := leasedScene(t)
	s.Owners(s.now, s.now, owners)
	a, b, c := all[0].Node, all[1].Node, all[2].Node
	grants := func(shards ...uint32) []Node {
		return sentTo[HostShard](s.gets(GetHomes{Header: s.from(a), Shards: shards}))
	}
	require.Equal(t, []Node{a, b}, grants(0, 1))
	s.gets(Register{Header: s.from(c), Shards: s.Shards})
	require.Equal(t, []Node{a}, grants(2), "though c hosts nothing, and would be next")
	s.gets(Register{Header: s.from(c), Shards: s.Shards, Session: 2})
	require.Equal(t, []Node{c}, grants(3), "it has a lease again")
}

func TestALeaseIsOverWhenNobodyRenewsIt(t *testing.T) {
	t0 := time.Unix(1000, 0)
	a, b := lease.Record{Version: 1, Owner: "a:1#1", TTL: 5 * time.Second}, lease.Record{Version: 7, Owner: "b:1#2", TTL: 5 * time.Second}
	renewed := b
	renewed.Version++
	var l Leases
	for _, step := range []struct {
		what  string
		after time.Duration
		found []lease.Record
		over  []int
	}{
		{"first seen", 0, []lease.Record{a}, nil},
		{"another one appears", 2 * time.Second, []lease.Record{a, b}, nil},
		{"not yet", 4999 * time.Millisecond, []lease.Record{a, b}, nil},
		{"one has run out", 5 * time.Second, []lease.Record{a, b}, []int{0}},
		{"a renewal counts from when it is seen", 7 * time.Second, []lease.Record{{Version: 2}, renewed}, nil},
		{"a free one never runs out", 11999 * time.Millisecond, []lease.Record{{Version: 2}, renewed}, nil},
		{"the other has run out, too", 12 * time.Second, []lease.Record{{Version: 2}, renewed}, []int{1}},
	} {
		require.Equal(t, step.over, l.Read(t0.Add(step.after), step.found), step.what)
	}
}
