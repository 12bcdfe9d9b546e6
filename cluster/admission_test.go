package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestANodeThatGivesUpNamesTheMemberThatItMisses(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		members := w.Start("a:1", "b:1", "c:1")
		w.Net.Cut("x:1", "c:1")
		x := w.Open("x:1", func(c *clustertest.Config) { c.Membership.GiveUpAfter = 20 * time.Second })
		time.Sleep(12 * time.Second)
		require.ErrorContains(t, x.Ready(), "every reachable member, but c:1 ")
		time.Sleep(12 * time.Second)
		require.ErrorIs(t, x.Err(), cluster.ErrNotJoined)
		require.ErrorContains(t, x.Err(), "every reachable member, but c:1 ")
		w.AwaitUp(time.Second, members...)
		require.Empty(t, gossip.StateOf(members[0].State().State).Tombstones(), "the node has never been a member")
	})
}

func TestADeadMemberKeepsNoNodeOut(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		members := w.Start("a:1", "b:1", "c:1")
		w.Crash(members[2])
		w.AwaitUp(12*time.Second, members[0], members[1], w.Open("x:1"))
	})
}

func TestARestartedNodeThatMissesAMemberEndsItsPredecessor(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		members := w.Start("a:1", "b:1", "c:1")
		w.Crash(members[2])
		w.Net.Heal("c:1", "a:1")
		w.Net.Cut("c:1", "b:1")
		again := w.Open("c:1")
		w.AwaitUp(3*time.Second, members[0], members[1])
		time.Sleep(15 * time.Second)
		require.Equal(t, membership.Removed, again.Status())
	})
}

func TestNodesThatStartTogetherWaitForNoTimer(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Start("a:1", "b:1", "c:1")
		for i := range 8 {
			w.Open(fmt.Sprintf("n%d:1", i))
		}
		w.AwaitUp(2 * time.Second)
	})
}
