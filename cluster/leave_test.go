package cluster_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestANodeLeavesTheClusterGracefullyAndInBoundedTime(t *testing.T) {
	t.Run("one after the other", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
			for i, n := range nodes {
				begin := time.Now()
				require.NoError(t, n.Leave(context.Background()))
				require.Less(t, time.Since(begin), 4*time.Second, "%s", n.Self().Addr)
				require.ErrorIs(t, n.Err(), cluster.ErrLeft)
				w.AwaitUp(2*time.Second, nodes[i+1:]...)
			}
		})
	})
	t.Run("all at once", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
			begin := time.Now()
			for _, n := range nodes {
				require.True(t, n.System().BeginStop("test"))
			}
			for _, n := range nodes {
				<-n.System().Stopped().Done()
				require.ErrorIs(t, n.Err(), cluster.ErrLeft)
			}
			require.Less(t, time.Since(begin), 10*time.Second)
		})
	})
	t.Run("without being taken for dead", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
			var others sync.WaitGroup
			for _, n := range nodes[:4] {
				others.Go(func() {
					for e := range n.Events(t.Context()) {
						switch e.(type) {
						case membership.UnreachableMember:
							t.Errorf("%s: %v", n.Self().Addr, e)
						case membership.MemberRemoved:
							return
						}
					}
				})
			}
			w.Stop(nodes[4])
			others.Wait()
		})
	})
	t.Run("asked by another node", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1")
			nodes[0].RequestLeave("c:1")
			<-nodes[2].System().Stopped().Done()
			require.ErrorIs(t, nodes[2].Err(), cluster.ErrLeft)
			w.AwaitUp(2*time.Second, nodes[:2]...)
		})
	})
	t.Run("in the order of the phases", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1")
			b := nodes[1]
			var saw []string
			for _, p := range []actor.Phase{actor.PhaseClusterShardingRegion, actor.PhaseClusterExiting} {
				require.NoError(t, b.System().OnStop(p, "test", func(context.Context) error {
					m, _ := b.State().Member(b.Self())
					saw = append(saw, fmt.Sprintf("%s: %v", p, m.Status))
					return nil
				}))
			}
			w.Stop(b)
			require.Equal(t, []string{"cluster-sharding-shutdown-region: up", "cluster-exiting: exiting"}, saw)
		})
	})
	t.Run("while another node can't be reached: once that is downed", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
			w.Stall(nodes[0])
			<-time.After(4 * time.Second)
			b := nodes[1]
			begin := time.Now()
			w.Stop(b)
			require.Less(t, time.Since(begin), 15*time.Second)
			require.ErrorIs(t, b.Err(), cluster.ErrLeft)
			w.AwaitUp(5*time.Second, nodes[2:]...)
		})
	})
	t.Run("while nobody downs an unreachable node: it leaves anyway", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			w.Configure = func(c *clustertest.Config) { c.Downing = downing.Off{} }
			nodes := w.Start("a:1", "b:1", "c:1")
			w.Stall(nodes[0])
			<-time.After(4 * time.Second)
			begin := time.Now()
			w.Stop(nodes[1])
			require.Less(t, time.Since(begin), 20*time.Second)
			require.ErrorIs(t, nodes[1].Err(), cluster.ErrLeft)
			require.ErrorContains(t, nodes[1].Err(), "did not agree on its removal")
		})
	})
	t.Run("a watcher on another node is notified once", func(t *testing.T) {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1")
			got := watch(t, nodes[0], echo(t, nodes[1], "x", nodes[0]))
			synctest.Wait()
			w.Stop(nodes[1])
			synctest.Wait()
			require.Len(t, got, 1)
		})
	})
}
