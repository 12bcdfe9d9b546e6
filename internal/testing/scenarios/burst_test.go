package scenarios_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/simtest"
)

func TestABurstFillsTheMemoryOfANodeUntilItEnds(t *testing.T) {
	const limit = 4 << 20
	simtest.Run(t, 2, func(w *simtest.World) {
		swarm := w.Swarm()
		swarm.MemoryLimit, swarm.Connections = limit, 3
		w.SetSwarm(swarm)
		nodes := fleet(w, 2, simtest.Clustered{Open: (&consumer{}).open(w.Failf)})
		a, b, t := nodes[0], nodes[1], w.T()
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		require.Equal(t, 3, a.Cluster().Config().Remote.Connections)
		ask := func() (err error) {
			b.Do(func() { _, err = actor.Ask(context.Background(), b.System().RefAt(a.Addr(), "/user/porter"), knock{}) })
			return err
		}
		w.Burst(a, 40*time.Second)
		w.Run(time.Second)
		require.InDelta(t, limit/4, a.System().MailboxBytes(), 1024)
		w.Run(30 * time.Second)
		require.ErrorIs(t, ask(), actor.ErrOverloaded)
		require.Empty(t, w.AllUp(nodes...)(), "the node stays reachable")
		w.Heal()
		w.Run(2 * time.Second)
		require.NoError(t, ask())
		require.Less(t, a.System().MailboxBytes(), int64(1024))
	})
}
