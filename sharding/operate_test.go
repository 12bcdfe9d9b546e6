package sharding_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// With the default settings, a new node has its share of the shards, give or take a tenth, after half a
// minute, even if another node had all shards before. No shard moves twice.
func TestANodeThatJoinsHasItsShareInTime(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		defaults := func(c *sharding.Config[command]) { c.Shards, c.RebalanceEvery = 0, 0 }
		a := w.start("a:1", defaults)
		w.AwaitUp(20 * time.Second)
		for _, id := range ids(1000) {
			a.sh.Ref(id).Tell(add{N: 1})
		}
		w.Until("a hosts all", 5*time.Second, func() bool { return len(a.sh.Shards()) == 128 })
		b := w.start("b:1", defaults)
		w.AwaitUp(20 * time.Second)
		w.pass(30 * time.Second)
		require.InDelta(t, 64, len(b.sh.Shards()), 6)
		require.EqualValues(t, 64, b.sh.Stats().ShardsStarted)
		require.Zero(t, b.sh.Stats().ShardsStopped)
		require.EqualValues(t, 64, a.sh.Stats().ShardsStopped)
	})
}

func TestARegionDrainsWhileItsNodeStays(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1")
		for _, id := range ids(60) {
			nodes[0].mustRead(id)
		}
		delivered := uint64(0)
		for _, n := range nodes {
			require.Positive(t, n.sh.Stats().Delivered)
			delivered += n.sh.Stats().Delivered
		}
		require.EqualValues(t, 60, delivered, "each message counts where its entity is")
		require.NoError(t, nodes[1].sh.Drain(context.Background()))
		require.Empty(t, nodes[1].sh.Shards())
		for _, id := range ids(60) {
			require.NotEqual(t, "b:1", nodes[1].mustRead(id).Node, "it still sends")
		}
		w.pass(20 * time.Second)
		require.Empty(t, nodes[1].sh.Shards())
		nodes[1].sh.Resume()
		w.Until("it has its share again", 20*time.Second, func() bool { return len(nodes[1].sh.Shards()) == 4 })
	})
}

func TestAShardMovesToTheNodeThatAnOperatorChooses(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1")
		for _, id := range ids(60) {
			nodes[0].mustRead(id)
		}
		from, to := nodes[2], nodes[1]
		shard := from.sh.Shards()[0].Shard
		require.NoError(t, from.sh.Move(t.Context(), shard, to.Self()))
		w.Until("it has arrived", 5*time.Second, func() bool {
			return slices.ContainsFunc(to.sh.Shards(), func(s sharding.ShardState) bool { return s.Shard == shard })
		})
		for _, id := range ids(60) {
			if from.sh.ShardOf(id) == shard {
				require.Equal(t, "b:1", from.mustRead(id).Node)
			}
		}
		require.ErrorContains(t, from.sh.Move(t.Context(), 99, to.Self()), "want 0 to 11")
		require.ErrorContains(t, from.sh.Move(t.Context(), shard, membership.Node{Addr: "d:1"}), "d:1 takes no shards")
	})
}

func TestTheLastHostKeepsItsShards(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		require.ErrorContains(t, a.sh.Drain(ctx), "1 shards are still here")
		a.mustRead("e")
	})
}

func TestLocateReportsWhereAnEntityIsAndWhy(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", nil, "web")
		require.Equal(t, "there is no coordinator to ask at present", web.sh.Locate("e").Why)
		a := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		web.mustRead("e")
		shard := a.sh.ShardOf("e")
		require.Equal(t, sharding.Place{Shard: shard, Node: a.Self(), Why: "this node hosts the shard"}, a.sh.Locate("e"))
		require.Equal(t, sharding.Place{Shard: shard, Node: a.Self(), Why: "the coordinator has said so"}, web.sh.Locate("e"))
	})
}

func TestToolsSeeEveryTypeOfEntities(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		bare := w.startWithout("b:1")
		require.Empty(t, component.All[sharding.Region](bare.System()))
		_, err := bare.System().Registry().Named("troupe.sharding.GetAllocation.v1")
		require.Error(t, err, "the question changes nothing")

		a := w.start("a:1", nil)
		_, err = sharding.Start(a.Cluster, sharding.Config[command]{Name: "also", ProxyOnly: true})
		require.NoError(t, err)
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		all := component.All[sharding.Region](a.System())
		require.Len(t, all, 2)
		require.Equal(t, "also", all[0].Name())
		require.Equal(t, a.sh.Stats(), all[1].Stats())
		require.Equal(t, a.sh.Locate("e"), all[1].Locate("e"))
	})
}

func TestShardsThatComeAndGoAreEvents(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", nil)
		events := testkit.NewProbe(t, a.System())
		require.NoError(t, actor.Subscribe[sharding.ShardStarted](a.System(), events))
		require.NoError(t, actor.Subscribe[sharding.ShardStopped](a.System(), events))
		w.AwaitUp(20 * time.Second)
		epoch := a.mustRead("e").Epoch
		require.Equal(t, sharding.ShardStarted{Sharding: "counter", Shard: a.sh.ShardOf("e"), Epoch: epoch}, events.Next())
		b := w.start("b:1", nil)
		w.AwaitUp(20 * time.Second)
		b.mustRead("e")
		w.slow = 100 * time.Millisecond
		drained := make(chan error)
		go func() { drained <- a.sh.Drain(context.Background()) }()
		<-time.After(50 * time.Millisecond)
		b.mustRead("e") // waits for the new home
		require.NoError(t, <-drained)
		require.Positive(t, b.sh.Stats().FindingHomes)
		stopped := events.Next().(sharding.ShardStopped)
		require.Equal(t, epoch, stopped.Epoch)
		require.Equal(t, 100*time.Millisecond, stopped.After.Round(10*time.Millisecond))
		stats := a.sh.Stats()
		require.Positive(t, stats.Homes)
		require.EqualValues(t, 1, stats.HandOffs)
		require.Equal(t, stopped.After, stats.HandingOff)
	})
}

// A host that has lost its coordinator stays ready only for as long as a new coordinator may take to
// start.
func TestAHostWithoutACoordinatorIsNotReady(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		w.Until("it is ready", time.Second, func() bool { return a.Ready() == nil })
		odd := w.start("b:1", func(c *sharding.Config[command]) { c.Shards = 13 })
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)
		require.ErrorIs(t, odd.Ready(), cluster.ErrNotReady)
		require.ErrorContains(t, odd.Ready(), "13 Shards where the others have 12")
		require.NoError(t, a.Ready())
	})
}

func TestMessagesMustBeRegistered(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		type unknown struct{}
		a := w.start("a:1", nil)
		_, err := sharding.Start(a.Cluster, sharding.Config[unknown]{Name: "x", ProxyOnly: true})
		require.ErrorContains(t, err, "codec.Register")
	})
}
