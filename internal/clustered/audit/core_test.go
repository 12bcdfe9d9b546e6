package audit

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

var (
	a = membership.Node{Addr: "a:1", UID: 1}
	b = membership.Node{Addr: "b:1", UID: 2}
	c = membership.Node{Addr: "c:1", UID: 3}
)

// owner returns an Owner for node n, whose epoch has the given count.
func owner(n membership.Node, count uint64) Owner {
	return Owner{n, actor.Epoch{Cluster: 1, Node: 1, Count: count}}
}

// TestCore plays rounds of ten seconds. Each round lists the nodes that claim shard 7.
func TestCore(t *testing.T) {
	both := []Owner{owner(a, 1), owner(b, 2)}
	twice := func(older, newer Owner) ClaimedTwice {
		return ClaimedTwice{What: "sharding counter", Shard: 7, Older: older, Newer: newer}
	}
	always := func(owners ...Owner) [][]Owner { return slices.Repeat([][]Owner{owners}, 12) }
	for _, x := range []struct {
		title  string
		rounds [][]Owner
		gone   []membership.Node
		alarms map[int][]ClaimedTwice // keyed by the round after which they are raised
	}{
		{title: "one owner", rounds: always(owner(a, 1))},
		{title: "two owners, told once", rounds: always(both...), alarms: map[int][]ClaimedTwice{4: {twice(both[0], both[1])}}},
		{title: "the order of the answers doesn't matter", rounds: [][]Owner{both, {both[1], both[0]}, both, {both[1], both[0]}, both},
			alarms: map[int][]ClaimedTwice{4: {twice(both[0], both[1])}}},
		{title: "three owners", rounds: always(owner(c, 3), both[0], both[1]),
			alarms: map[int][]ClaimedTwice{4: {twice(both[0], both[1]), twice(both[1], owner(c, 3))}}},
		{title: "two owners for a short time", rounds: slices.Concat(always(both...)[:4], always(both[1]))},
		{title: "a shard that moves in every round, seen at both ends", rounds: [][]Owner{
			{owner(a, 1), owner(b, 2)}, {owner(b, 2), owner(a, 3)}, {owner(a, 3), owner(b, 4)}, {owner(b, 4), owner(a, 5)},
			{owner(a, 5), owner(b, 6)}, {owner(b, 6), owner(a, 7)}, {owner(a, 7), owner(b, 8)}, {owner(b, 8), owner(a, 9)}}},
		{title: "an owner that is no member any more", rounds: always(both...), gone: []membership.Node{a}},
		{title: "a node that answers twice", rounds: always(both[0], both[0])},
	} {
		t.Run(x.title, func(t *testing.T) {
			var core core
			now := time.Unix(0, 0)
			core.next(now, nil)
			for i, owners := range x.rounds {
				for _, o := range owners {
					core.receiveReport(report{From: o.Node, Round: core.round, What: "sharding counter", Claims: []Claim{{7, o.Epoch}, {100 + int(o.Node.UID), o.Epoch}}})
				}
				now = now.Add(roundEvery)
				got := core.next(now, func(n membership.Node) bool { return !slices.Contains(x.gone, n) })
				require.Equal(t, x.alarms[i], got, "round %d", i)
			}
		})
	}
}

func TestLateAnswersDontCount(t *testing.T) {
	var core core
	now := time.Unix(0, 0)
	core.next(now, nil)
	for range 12 {
		core.receiveReport(report{From: a, Round: core.round - 1, Claims: []Claim{{-1, owner(a, 1).Epoch}}})
		core.receiveReport(report{From: b, Round: core.round, Claims: []Claim{{-1, owner(b, 2).Epoch}}})
		now = now.Add(roundEvery)
		require.Empty(t, core.next(now, func(membership.Node) bool { return true }))
	}
}

// If everything runs twice, the alarms are raised in batches, and none is lost.
func TestManyAlarmsAreRaisedInBatchesWithoutLoss(t *testing.T) {
	const shards = 25
	var core core
	now := time.Unix(0, 0)
	core.next(now, nil)
	told := map[int]int{}
	for range 12 {
		for _, o := range []Owner{owner(a, 1), owner(b, 2)} {
			var claims []Claim
			for i := range shards {
				claims = append(claims, Claim{i, o.Epoch})
			}
			core.receiveReport(report{From: o.Node, Round: core.round, Claims: claims})
		}
		now = now.Add(roundEvery)
		alarms := core.next(now, func(membership.Node) bool { return true })
		require.LessOrEqual(t, len(alarms), maxAlarms)
		for _, x := range alarms {
			told[x.Shard]++
		}
	}
	require.Len(t, told, shards)
	for shard, times := range told {
		require.Equal(t, 1, times, "shard %d", shard)
	}
}
