package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// of returns a coordinator on node a, with regions on all members. Node a hosts the shards 1 to 5.
func of(t *testing.T, now time.Time, members ...membership.Member) *Coordinator {
	t.Helper()
	r := roster.New("", members[0].Node)
	for i := range members {
		members[i].UpNumber = uint64(i + 1)
	}
	r.Update(now, members)
	c := NewCoordinator(now, CoordinatorSettings{
		Self: members[0].Node, Term: actor.Epoch{Cluster: 1, Node: 1, Count: 1}, Shards: 9, Retry: time.Second,
		RebalanceEvery: time.Second, HoldMax: time.Second, HandOffsMin: 9, Strategy: LeastShards{Relative: 1},
	}, r, nil)
	for i, m := range members {
		var hosted []Hosted
		for s := range uint32(5) {
			if i == 0 {
				hosted = append(hosted, Hosted{Grant: Grant{Shard: s + 1, Epoch: actor.Epoch{Cluster: 1, Node: 1, Count: uint64(s + 1)}}})
			}
		}
		c.Receive(now, Register{Header: Header{From: m.Node, Term: c.Term, Seq: 1}, Shards: 9, Hosted: hosted})
	}
	require.True(t, c.Active())
	return c
}

func member(name, version string, s membership.Status) membership.Member {
	return membership.Member{Node: Node{Addr: name + ":1", UID: uint64(name[0])}, AppVersion: version, Status: s}
}

func TestNothingMovesBeforeAShutdownOfAll(t *testing.T) { // HT1
	now := time.Unix(1000, 0)
	c := of(t, now, member("a", "", membership.ReadyForShutdown), member("b", "", membership.ReadyForShutdown))
	c.rebalance(now.Add(time.Minute))
	require.Empty(t, c.handOffs)
	c.place(now, 8)
	require.Equal(t, "b:1", c.shards[8].owner.node.Addr, "new shards still get a host")

	self := member("a", "", membership.ReadyForShutdown)
	r := &Region{RegionSettings: RegionSettings{Self: self.Node}, roster: c.roster, hosted: map[uint32]*hosting{3: {}}}
	r.withdraw()
	require.True(t, r.hosted[3].stopping, "a leaving node stops its shards without a hand-over")
}
