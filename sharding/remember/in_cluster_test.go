package remember

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

type echo struct{}

func (echo) Receive(ctx *actor.Context, m string) { ctx.Reply(m) }

func TestInClusterUsesTheDataOfShare(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		start := func(cl *cluster.Cluster, name string, store sharding.EntityStore) *sharding.Sharding[string] {
			s, err := sharding.Start(cl, sharding.Config[string]{
				Name: name, Shards: 1, Remember: store, New: func(*sharding.Entity) actor.Receiver[string] { return echo{} },
			})
			require.NoError(t, err)
			return s
		}
		share := func(cl *cluster.Cluster) *Shared {
			s, err := Share(cl, ddata.Config{})
			require.NoError(t, err)
			return s
		}
		a := w.Open("a:1")
		rooms := start(a, "room", share(a))
		start(a, "table", InCluster)
		w.AwaitUp(time.Minute)
		_, err := actor.AskAs[string](t.Context(), rooms.Ref("hall"), "hello")
		require.NoError(t, err)

		// The second node has the two spellings the other way round.
		b := w.Open("b:1")
		rooms = start(b, "room", InCluster)
		start(b, "table", share(b))
		w.AwaitUp(time.Minute)
		w.Stop(a)
		w.Until("the room runs again without a message", time.Minute, func() bool {
			return slices.Contains(rooms.EntityIDs(0), "hall")
		})
	})
}

func TestInClusterExplainsThatItCannotBeCalledDirectly(t *testing.T) {
	_, err := InCluster.Open(t.Context(), sharding.ShardID{}, epochOf(1))
	require.ErrorContains(t, err, "remember.Share")
	require.ErrorContains(t, InCluster.Update(t.Context(), sharding.ShardID{}, epochOf(1), nil, nil), "remember.Share")
}
