package cluster_test

import (
	"testing"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestAJoinWithoutAnApplicationAdmitsNobody(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		x := w.Open("x:1", func(*clustertest.Config) {})
		w.AwaitUp(5 * time.Second)
		cluster.TellDaemon(x, gossip.Join{From: membership.Node{Addr: "y:1", UID: 7}, Cluster: "test"})
		time.Sleep(time.Second)
		w.AwaitUp(0, x)
	})
}

func withSeeds(addrs ...string) func(*clustertest.Config) {
	return func(c *clustertest.Config) { c.Seeds = addrs }
}
