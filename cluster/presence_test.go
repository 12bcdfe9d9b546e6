package cluster_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestASecondClusterIsNotReadyWhileTheStoreShowsTheFirst(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		shared := lease.NewMemory()
		form := func(addr string, store lease.Store) *cluster.Cluster {
			return w.Open(addr, func(c *clustertest.Config) { c.Seeds, c.Lease.Store = []string{addr}, store })
		}
		ready := func(n *cluster.Cluster) func() bool { return func() bool { return n.Ready() == nil } }
		ofFirst := leasetest.NewFaulty(shared)
		first := form("a:1", ofFirst)
		w.Until("the first is ready", time.Second, ready(first))

		second := form("b:1", shared)
		for range 300 {
			<-time.After(100 * time.Millisecond)
			require.Error(t, second.Ready())
		}
		require.ErrorContains(t, second.Ready(), "another cluster of this name is running")

		ofFirst.Refuse(errors.New("no route to the store"))
		w.Until("the record has expired", 15*time.Second, ready(second))
		require.NoError(t, first.Ready(), "a failure of the store doesn't affect readiness")

		w.Stop(second)
		w.Until("an orderly end has freed the record", time.Second, ready(form("c:1", shared)))
	})
}
