package cluster_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestRouteesFollowTheReachableMembers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		var latest atomic.Pointer[[]actor.PID]
		cancel, err := nodes[0].Routees("/user/greeter", "").Follow(func(routees []actor.PID) { latest.Store(&routees) })
		require.NoError(t, err)
		require.Len(t, *latest.Load(), 3, "the first routees are published before Follow returns")
		require.Equal(t, "/user/greeter", (*latest.Load())[2].Path())

		w.Cut(nodes[2])
		w.Until("c is no routee", time.Minute, func() bool { return len(*latest.Load()) == 2 })

		w.AwaitUp(time.Minute, nodes[:2]...)
		cancel()
		require.NoError(t, nodes[0].Dismiss("b:1"))
		w.Until("a is alone", time.Minute, nodes[0].IsSingleton)
		require.Len(t, *latest.Load(), 2, "nothing is published after cancel")

		cancel, err = nodes[0].Routees("/user/greeter", "nobody's role").Follow(func(routees []actor.PID) { latest.Store(&routees) })
		require.NoError(t, err)
		cancel()
		require.Empty(t, *latest.Load())
	})
}
