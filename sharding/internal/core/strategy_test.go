package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// layout records which host has each shard.
type layout struct {
	hosts  []Host
	owners []int
}

// layoutOf makes hosts a, b, c… with the given numbers of shards.
func layoutOf(counts ...int) *layout {
	l := &layout{}
	for i, n := range counts {
		l.hosts = append(l.hosts, Host{Node: Node{Addr: string(rune('a'+i)) + ":1", UID: 1}, Shards: n})
		for range n {
			l.owners = append(l.owners, i)
		}
	}
	return l
}

// apply moves shards one after another to where a strategy wants them.
func (l *layout) apply(s Strategy, moves []int) {
	for _, m := range moves {
		l.hosts[l.owners[m]].Shards--
		l.owners[m] = s.Allocate(m, l.hosts)
		l.hosts[l.owners[m]].Shards++
	}
}

func (l *layout) counts() (c []int) {
	for _, h := range l.hosts {
		c = append(c, h.Shards)
	}
	return c
}

func TestLeastShardsAllocatesToTheUpToDateHostWithTheFewestShards(t *testing.T) {
	require.Equal(t, 2, LeastShards{}.Allocate(0, layoutOf(1, 1, 0).hosts))
	require.Equal(t, 0, LeastShards{}.Allocate(0, layoutOf(1, 1).hosts), "ties go by address")
	require.Equal(t, -1, LeastShards{}.Allocate(0, nil))
	old := layoutOf(0, 5, 4)
	old.hosts[0].Outdated = true
	require.Equal(t, 2, LeastShards{}.Allocate(0, old.hosts), "the newest version goes first")
}

func TestRebalanceMovesShardsOffTheFullestHostsWithinItsLimits(t *testing.T) {
	free := LeastShards{Relative: 1}
	for _, c := range []struct {
		title  string
		s      LeastShards
		counts []int
		moves  []int
		then   []int
	}{
		{"even", free, []int{1, 1, 0}, nil, []int{1, 1, 0}},
		{"one above", free, []int{1, 2, 0}, []int{1}, []int{1, 1, 1}},
		{"two on one", free, []int{2, 0, 0}, []int{0}, []int{1, 1, 0}},
		{"all on one", free, []int{3, 0, 0}, []int{0, 1}, []int{1, 1, 1}},
		{"two full", free, []int{4, 4, 0}, []int{0, 4}, []int{3, 3, 2}},
		{"after it", free, []int{3, 3, 2}, nil, []int{3, 3, 2}},
		{"second phase", free, []int{4, 4, 2}, []int{0}, []int{3, 4, 3}},
		{"five and five", free, []int{5, 5, 0}, []int{0, 1, 5}, []int{3, 4, 3}},
		{"a limit", LeastShards{Absolute: 3, Relative: 1}, []int{1, 9, 0}, []int{1, 2, 3}, []int{2, 6, 2}},
		{"a share", LeastShards{Absolute: 5, Relative: 0.3}, []int{1, 9, 0}, []int{1, 2, 3}, []int{2, 6, 2}},
		{"the default moves a tenth", LeastShards{}, []int{30, 0, 0}, []int{0, 1, 2}, []int{27, 2, 1}},
		{"nobody", free, nil, nil, nil},
	} {
		t.Run(c.title, func(t *testing.T) {
			l := layoutOf(c.counts...)
			moves := c.s.Rebalance(l.owners, l.hosts)
			require.Equal(t, c.moves, moves)
			l.apply(c.s, moves)
			require.Equal(t, c.then, l.counts())
		})
	}
}

func TestNothingMovesBetweenVersions(t *testing.T) {
	l := layoutOf(9, 0)
	l.hosts[0].Outdated = true
	require.Empty(t, LeastShards{}.Rebalance(l.owners, l.hosts))
}

func TestRebalanceSkipsAShardThatCannotMoveAndPicksOthers(t *testing.T) {
	l := layoutOf(4, 0)
	l.owners[0] = -1
	require.Equal(t, []int{1, 2}, LeastShards{Relative: 1}.Rebalance(l.owners, l.hosts))
}

// Rebalancing terminates, and the shares of any two hosts then differ by at most one.
func TestRebalancingEndsWithShardCountsThatDifferByAtMostOne(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 3))
		s := LeastShards{Absolute: 1 + random.IntN(40), Relative: random.Float64()}
		var c []int
		for range 1 + random.IntN(20) {
			c = append(c, random.IntN(30))
		}
		t.Run(fmt.Sprint(c, s), func(t *testing.T) {
			l := layoutOf(c...)
			for round := 0; ; round++ {
				require.Less(t, round, 600)
				moves := s.Rebalance(l.owners, l.hosts)
				if len(moves) == 0 {
					break
				}
				require.LessOrEqual(t, len(moves), s.Absolute)
				l.apply(s, moves)
			}
			got := l.counts()
			require.LessOrEqual(t, slices.Max(got)-slices.Min(got), 1)
		})
	}
}

// When a host joins, only the shards that it takes over move. A shard is on the same node for every
// entity type.
func TestConsistentHashingMovesShardsOnlyToTheHostThatJoins(t *testing.T) {
	s := ConsistentHashing{Limit: 1000}
	l := layoutOf(1000, 0, 0, 0)
	l.apply(s, s.Rebalance(l.owners, l.hosts))
	for _, n := range l.counts() {
		require.InDelta(t, 250, n, 60)
	}
	require.Empty(t, s.Rebalance(l.owners, l.hosts))
	before := slices.Clone(l.owners)
	l.hosts = append(l.hosts, Host{Node: Node{Addr: "e:1", UID: 1}})
	moves := s.Rebalance(l.owners, l.hosts)
	l.apply(s, moves)
	require.InDelta(t, 200, len(moves), 60)
	for i, o := range l.owners {
		require.True(t, o == before[i] || o == 4)
	}
	require.Len(t, ConsistentHashing{}.Rebalance(make([]int, 1000), l.hosts), 10, "ten at a time")
}

func TestExternalPlacesShardsOnTheNodesThatLocateReturns(t *testing.T) {
	where := map[int]string{0: "b:1", 1: "nobody:1"}
	s := External{Locate: func(shard int) string { return where[shard] }}
	l := layoutOf(3, 0)
	require.Equal(t, []int{0}, s.Rebalance(l.owners, l.hosts), "shard 1 stays until its node is there")
	l.apply(s, []int{0})
	require.Equal(t, []int{1, 0, 0}, l.owners)
	require.Equal(t, 1, s.Allocate(1, l.hosts), "a shard without a home goes to the host with the fewest")
	where[0] = "a:1"
	require.Equal(t, []int{0}, s.Rebalance(l.owners, l.hosts))
}
