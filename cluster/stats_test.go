package cluster_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestStatsReportGossipConvergenceSuspicionsAndDowning(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		<-time.After(5 * time.Second)
		leader, other := nodes[0].Stats(), nodes[1].Stats()
		require.Positive(t, leader.GossipSent)
		require.Positive(t, other.GossipReceived)
		require.Positive(t, leader.Convergences)
		require.Less(t, leader.Converging, 10*time.Second)
		require.Zero(t, other.Convergences, "only the leader knows")
		require.Len(t, leader.Suspicions, 2)
		for _, s := range leader.Suspicions {
			require.Less(t, s.Phi, 1.0, s.Node)
		}
		require.Zero(t, leader.Decisions[downing.DownOthers])

		w.Cut(nodes[2])
		<-time.After(7 * time.Second)
		for _, s := range nodes[0].Stats().Suspicions {
			require.Equal(t, s.Node == nodes[2].Self(), s.Phi > 8, s.Node)
		}
		w.AwaitUp(15*time.Second, nodes[:2]...)
		require.EqualValues(t, 1, nodes[0].Stats().Decisions[downing.DownOthers])
		// Joins may converge in no virtual time. An unreachable member delays convergence until it is downed.
		require.Greater(t, nodes[0].Stats().Converging-leader.Converging, time.Second)
	})
}
