package core

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// service is a fixture with a coordinator and its regions. Messages arrive at once, and by default
// shards stop at once.
type service struct {
	now         time.Time
	members     []membership.Member
	regions     map[Node]*Region
	coordinator *Coordinator
	unreachable []Node
	joined      uint64
	moves       int
	starts      func(n Node) Starts
	load        func(shard uint32) float64
	stop        func(shard uint32) // if nil, shards stop at once
}

const serviceShards = 128

func newService(strategy Strategy, versions ...string) *service {
	s := &service{now: time.Unix(1000, 0), regions: map[Node]*Region{}}
	for _, v := range versions {
		s.join(v)
	}
	self := s.members[0].Node
	s.coordinator = NewCoordinator(s.now, CoordinatorSettings{
		Self: self, Term: term(1), Shards: serviceShards, Retry: 2 * time.Second, RebalanceEvery: 10 * time.Second,
		HoldMax: 8 * time.Second, HandOffsMin: 16, PlaceAll: true, Gentle: true, Strategy: strategy,
	}, s.rosterOf(self), nil)
	s.run(5 * time.Second)
	s.moves = 0
	return s
}

func (s *service) rosterOf(n Node) *roster.Roster {
	r := roster.New("", n)
	r.Update(s.now, s.members)
	return r
}

func (s *service) publish() {
	for _, m := range s.members {
		s.regions[m.Node].Members(s.now, s.rosterOf(m.Node))
	}
	if c := s.coordinator; c != nil {
		c.Members(s.now, s.rosterOf(c.Self), s.unreachable)
	}
}

func (s *service) join(version string) *Region {
	s.joined++
	n := Node{Addr: fmt.Sprintf("n%02d:1", s.joined), UID: s.joined}
	s.members = append(s.members, membership.Member{Node: n, Status: membership.Up, UpNumber: s.joined, AppVersion: version})
	s.regions[n] = NewRegion(RegionSettings{Self: n, Shards: serviceShards, Retry: 2 * time.Second, Refresh: 8 * time.Second, Measures: true})
	s.publish()
	return s.regions[n]
}

func (s *service) leave(i int) {
	s.members[i].Status = membership.Leaving
	s.publish()
	s.regions[s.members[i].Node].Leave(s.now)
	s.run(3 * time.Second)
	s.members = slices.Delete(s.members, i, i+1)
	s.publish()
}

func (s *service) run(d time.Duration) {
	for range d / (250 * time.Millisecond) {
		s.step(250 * time.Millisecond)
	}
}

// step advances the time, and delivers all messages.
func (s *service) step(d time.Duration) {
	s.now = s.now.Add(d)
	for _, m := range s.members {
		s.tick(s.regions[m.Node])
	}
	s.coordinator.Tick(s.now)
	for busy := true; busy; {
		busy = s.carryOut(nil, s.coordinator.Take())
		for _, m := range s.members {
			r := s.regions[m.Node]
			busy = s.carryOut(r, r.Take()) || busy
		}
	}
}

func (s *service) tick(r *Region) {
	var starts Starts
	if s.starts != nil {
		starts = s.starts(r.Self)
	}
	r.Observe(s.now, starts)
	if s.load != nil && s.now.UnixMilli()%2000 == 0 {
		for _, h := range r.Hosted() {
			r.Measure(h.Shard, s.load(h.Shard))
		}
	}
	r.Tick(s.now)
}

func (s *service) carryOut(r *Region, effects []Effect) bool {
	for _, e := range effects {
		switch e := e.(type) {
		case Send:
			_, forCoordinator := headerOf(e.Msg)
			switch {
			case slices.Contains(s.unreachable, e.To):
			case forCoordinator:
				s.coordinator.Receive(s.now, e.Msg)
			default:
				s.regions[e.To].Receive(s.now, e.Msg)
			}
		case Probe:
			s.coordinator.Found(e.Node)
		case StopShard:
			s.moves++
			if s.stop != nil {
				s.stop(e.Shard)
			} else {
				r.ShardStopped(s.now, e.Shard)
			}
		}
	}
	return len(effects) > 0
}

func (s *service) shares() (all []int) {
	for _, m := range s.members {
		all = append(all, len(s.regions[m.Node].hosted))
	}
	return all
}

func TestARolloutMovesEachShardOnceInEitherDirection(t *testing.T) {
	for name, versions := range map[string][2]string{"update": {"1", "2"}, "rollback": {"2", "1"}, "no order": {"f00d", "beef"}} {
		t.Run(name, func(t *testing.T) {
			s := newService(nil, slices.Repeat(versions[:1], 6)...)
			for i := 5; i > 0; i-- {
				s.join(versions[1])
				s.run(10 * time.Second)
				s.leave(i)
				s.run(10 * time.Second)
				require.LessOrEqual(t, slices.Max(s.shares()), 22)
			}
			require.LessOrEqual(t, s.moves, serviceShards*5/6+1)
		})
	}
}

func TestACanaryGetsItsShareAndNoMore(t *testing.T) {
	s := newService(nil, "1", "1", "1", "1", "1", "1")
	s.join("2")
	for range 3 {
		s.run(5 * time.Second)
		s.leave(1)
		require.LessOrEqual(t, slices.Max(s.shares()), 3*serviceShards/len(s.members)/2+1)
	}
	for range 4 {
		s.join("1")
	}
	s.run(30 * time.Second)
	require.LessOrEqual(t, slices.Max(s.shares()), 25, "the excess moves during the rollout")
	s.run(rolloutPause)
	require.Equal(t, slices.Repeat([]int{16}, 8), s.shares())
}

func TestAnUnprovenHostGetsNoShards(t *testing.T) {
	s := newService(nil, "", "", "")
	newcomer := s.join("")
	newcomer.NeverReady = true
	s.run(time.Minute)
	s.leave(1)
	require.Equal(t, []int{64, 64, 0}, s.shares())
	newcomer.MarkReady(s.now)
	s.run(10 * time.Second)
	require.GreaterOrEqual(t, slices.Min(s.shares()), 42)
}

func TestAHostThatStaysUnprovenGivesUpItsShards(t *testing.T) {
	s := newService(nil, "", "", "", "")
	for _, r := range s.regions {
		r.NeverReady = true
	}
	s.run(time.Minute)
	s.regions[s.members[0].Node].MarkReady(s.now)
	s.run(time.Minute)
	require.Equal(t, []int{32, 32, 32, 32}, s.shares(), "the first host doesn't get everything")
	s.regions[s.members[1].Node].MarkReady(s.now)
	s.run(time.Minute)
	require.Equal(t, []int{64, 64, 0, 0}, s.shares())
}

func TestMovesWaitForQueuedRecoveriesButNotForSlowOnes(t *testing.T) {
	s := newService(nil, "", "")
	took := 2 * time.Second
	s.starts = func(Node) Starts { return Starts{Pending: 20, Ended: 5, Quickest: took, Total: 5 * took} }
	s.join("")
	s.run(8 * time.Second)
	require.Greater(t, s.moves, 10)
	took = 5 * time.Second
	s.run(2 * time.Second)
	before := s.moves
	s.run(20 * time.Second)
	require.Equal(t, before, s.moves)
	took = 2 * time.Second
	s.run(20 * time.Second)
	require.GreaterOrEqual(t, slices.Min(s.shares()), 42)
}

func TestAMoveIsCalledOffWhileARegionIsUnreachable(t *testing.T) {
	s := newService(nil, "", "", "")
	owner, other := s.regions[s.members[0].Node], s.members[1].Node
	shard := owner.Hosted()[0].Shard
	s.unreachable = []Node{s.members[2].Node}
	require.NoError(t, s.coordinator.Move(s.now, shard, other))
	s.run(time.Second)
	_, open := owner.Home(shard)
	require.False(t, open, "the coordinator doesn't know yet")
	s.publish()
	s.run(250 * time.Millisecond)
	home, _ := owner.Home(shard)
	require.Equal(t, owner.Self, home)
	s.unreachable = nil
	s.publish()
	s.run(15 * time.Second)
	home, _ = owner.Home(shard)
	require.Equal(t, other, home, "the operator's move is repeated")
}

func TestSkewedLoadEvensOutAndComesToRest(t *testing.T) {
	for seed := range uint64(short.Count(12)) {
		random := rand.New(rand.NewPCG(seed, 1))
		loads, skew := make([]float64, serviceShards), 0.5+random.Float64()
		for rank, shard := range random.Perm(serviceShards) {
			loads[shard] = 1e6 / math.Pow(float64(rank+2+int(seed%4)), skew)
		}
		s := newService(LeastLoad{}, slices.Repeat([]string{""}, 10)...)
		s.load = func(shard uint32) float64 { return loads[shard] * (0.8 + 0.4*random.Float64()) }
		s.run(time.Minute)
		require.LessOrEqual(t, s.moves, 2*serviceShards/4, "seed %d: the budget of a minute, and what was saved up", seed)
		s.run(3 * time.Minute)
		busiest := 0.0
		for _, r := range s.regions {
			load := 0.0
			for shard := range r.hosted {
				load += loads[shard]
			}
			busiest = max(busiest, load)
		}
		require.LessOrEqual(t, busiest, max(1.25*sum(loads)/10, 1.1*slices.Max(loads)), "seed %d", seed)
		before := s.moves
		s.run(3 * time.Minute)
		require.Equal(t, before, s.moves, "seed %d", seed)
	}
}

func TestThePlannerMakesRoomForAHeavyShard(t *testing.T) {
	b := loadModel{hosts: []float64{14, 8, 8}, weights: []float64{1, 1, 1}, shards: []float64{7, 7}, owners: []int{0, 0}}
	for i := range 16 {
		b.shards, b.owners = append(b.shards, 1), append(b.owners, 1+i%2)
	}
	steps := b.plan()
	require.LessOrEqual(t, slices.Max(b.hosts), 11.0)
	require.Equal(t, 0, steps[len(steps)-1].shard, "the light shards go first")
}

func TestAnAccountSaysWhyAShardIsWhereItIs(t *testing.T) {
	s := newService(LeastLoad{}, "", "")
	s.load = func(shard uint32) float64 { return map[uint32]float64{0: 900_000, 2: 50_000, 4: 50_000}[shard] }
	s.run(time.Minute)
	accounts := s.coordinator.Accounts(s.now)
	require.Equal(t, "placed for its first message; has 90.0 % of the load; stays because it would overload any host", accounts[0].String())
	require.Equal(t, "moved to even out the load; has 5.0 % of the load", accounts[2].String())
}

func TestFewShardsOfAPopulousHostMoveAtATime(t *testing.T) {
	largestBatch := func(running int) (largest int) {
		s := newService(nil, "")
		s.starts = func(Node) Starts { return Starts{Running: running} }
		s.run(time.Second)
		s.join("")
		for range 100 {
			before := s.moves
			s.run(250 * time.Millisecond)
			largest = max(largest, s.moves-before)
		}
		require.Equal(t, []int{64, 64}, s.shares())
		return largest
	}
	require.Equal(t, serviceShards/10, largestBatch(manyEntities-1))
	require.Equal(t, serviceShards/gentleBatches, largestBatch(manyEntities))
}

// drainWith drains a host that has half of the shards. Each shard has perShard entities and takes stopTime to stop. It
// returns the largest number of shards that were stopping at once, and the duration of the drain.
func drainWith(t *testing.T, perShard int, stopTime time.Duration) (most int, took time.Duration) {
	s := newService(nil, "", "")
	r := s.regions[s.members[1].Node]
	s.starts = func(n Node) Starts { return Starts{Running: perShard * len(s.regions[n].hosted)} }
	s.run(time.Second)
	require.Len(t, r.hosted, serviceShards/2)
	var stopping []uint32
	s.stop = func(shard uint32) { stopping = append(stopping, shard) }
	began := s.now
	r.Drain(s.now, true)
	for s.step(0); !r.Drained(); s.step(0) {
		require.NotEmpty(t, stopping, "the hand-offs follow each other without a pause")
		most, s.now = max(most, len(stopping)), s.now.Add(stopTime)
		for _, shard := range stopping {
			r.ShardStopped(s.now, shard)
		}
		stopping = nil
	}
	return most, s.now.Sub(began)
}

func TestAPopulousHostDrainsInSmallBatches(t *testing.T) {
	for perShard, want := range map[int]int{manyEntities/64 - 1: 16, 2000: 4, 4000: 2, 16_000: 1} {
		most, _ := drainWith(t, perShard, 50*time.Millisecond)
		require.Equal(t, want, most, "%d entities in each shard", perShard)
	}
}

func TestSmallBatchesEndWhenTheyFallBehind(t *testing.T) {
	for _, stopTime := range []time.Duration{300 * time.Millisecond, 900 * time.Millisecond} {
		_, usual := drainWith(t, 1, stopTime)
		most, took := drainWith(t, 4000, stopTime)
		require.Equal(t, 16, most)
		require.LessOrEqual(t, took, usual+1500*time.Millisecond)
	}
}

func TestALeaveHasSmallBatchesOnlyIfTheyFitItsBudget(t *testing.T) {
	for spare, want := range map[time.Duration]int{time.Minute: 1, 5 * time.Second: 16} {
		s := newService(nil, "", "")
		r := s.regions[s.members[1].Node]
		s.starts = func(Node) Starts { return Starts{Running: 1_000_000} }
		s.run(time.Second)
		stopping := 0
		s.stop = func(uint32) { stopping++ }
		r.LimitLeave(spare)
		r.Leave(s.now)
		s.step(0)
		require.Equal(t, want, stopping, "with %v to spare", spare)
	}
}
