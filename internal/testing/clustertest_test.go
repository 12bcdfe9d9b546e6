package testing_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestAWorldCanStallCutOffCrashAndRestartNodes(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Roles = []string{"work"} }
		nodes := w.Start("a:1", "b:1", "c:1", "d:1")
		require.Equal(t, []string{"work"}, nodes[2].State().SelfMember().Roles)

		w.Stall(nodes[0])
		w.Until("a is suspected", 10*time.Second, func() bool { return len(nodes[1].Unreachable()) == 1 })
		w.Heal(nodes[0])
		w.AwaitUp(10 * time.Second)

		w.Cut(nodes[0])
		w.AwaitUp(20*time.Second, nodes[1:]...)
		<-nodes[0].Done()
		require.ErrorIs(t, nodes[0].Err(), cluster.ErrDowned)

		w.Crash(nodes[1])
		again := w.Open("b:1", func(c *clustertest.Config) { c.Seeds = []string{"c:1"} })
		w.AwaitUp(20 * time.Second)
		require.Equal(t, membership.Up, again.Status())
	})
}
