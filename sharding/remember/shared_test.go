package remember

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/measured"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember/remembertest"
)

func TestSharedPassesTheEntityStoreSuite(t *testing.T) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shared", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	cl, err := cluster.Start(context.Background(), sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	stores := map[string]*Shared{}
	remembertest.Test(t, func(t *testing.T, name string) sharding.EntityStore {
		if stores[name] == nil {
			stores[name], err = Share(cl, ddata.Config{Name: name})
			require.NoError(t, err)
		}
		return &Shared{stores[name].data, &sync.Map{}}
	})
}

func epochOf(n uint64) actor.Epoch { return actor.Epoch{Cluster: 1, Node: 1, Count: n} }

func TestEntitySetsObeyTheCRDTMergeLaws(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[entitySet](reg, "troupe.sharding.Roll.v1"))
	epoch := uint64(0) // each epoch belongs to one host
	hosts := map[int]uint64{}
	ddatatest.Laws(t, reg, func(random *rand.Rand, replica int, r entitySet) (next, delta entitySet) {
		if r.Epoch.IsZero() || r.Epoch.Count != hosts[replica] || random.IntN(5) == 0 {
			epoch++
			hosts[replica] = epoch
			r.Claimed = epochOf(epoch)
			delta = r.replaced(epochOf(epoch), r.running())
			return r.Merge(delta), delta
		}
		delta = r.change(len(r.running()), []string{fmt.Sprint(random.IntN(5))}, []string{fmt.Sprint(random.IntN(5))})
		return r.Merge(delta), delta
	})
}

func TestAnEntitySetKeepsABoundedNumberOfStoppedEntities(t *testing.T) {
	r := entitySet{}.replaced(epochOf(1), []string{"stays"})
	most := 0
	for i := range 3000 {
		id := []string{fmt.Sprint(i)}
		r = r.Merge(r.change(len(r.running()), id, nil))
		r = r.Merge(r.change(len(r.running()), nil, id))
		most = max(most, len(r.Entities))
	}
	require.Equal(t, []string{"stays"}, r.running())
	require.LessOrEqual(t, most, maxStopped+4)
}

// Other nodes and stores read these bytes.
func TestTheFormOfARollIsPinned(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[entitySet](reg, "troupe.sharding.Roll.v1"))
	_, b, err := reg.Encode(codec.Scope{Registry: reg}, nil, entitySet{Claimed: epochOf(2), Epoch: epochOf(1), Version: 3, Entities: map[string]uint64{"a": 1, "b": 2}})
	require.NoError(t, err)
	require.Equal(t, "84a16383a7436c757374657201a44e6f646501a5436f756e7402a16583a7436c757374657201a44e6f646501a5436f756e7401a17603a16e82a16101a16202", hex.EncodeToString(b))
}

// A host that is cut off can't write any more, and what it tries has no effect later.
func TestAShardMovesWithoutItsFormerHost(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx, shard := t.Context(), sharding.ShardID{Sharding: "sensor", Shard: 7}
		var nodes []*cluster.Cluster
		var stores []*Shared
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			n := w.Open(addr)
			s, err := Share(n, ddata.Config{})
			require.NoError(t, err)
			nodes, stores = append(nodes, n), append(stores, s)
		}
		w.AwaitUp(time.Minute)
		w.Until("all have the data", time.Minute, func() bool {
			return stores[0].data.Ready() && stores[1].data.Ready() && stores[2].data.Ready()
		})
		former, next := stores[0], stores[1]
		_, err := former.Open(ctx, shard, epochOf(1))
		require.NoError(t, err)
		require.NoError(t, former.Update(ctx, shard, epochOf(1), []string{"hall", "kitchen"}, nil))
		w.Cut(nodes[0])
		found, err := next.Open(ctx, shard, epochOf(2))
		require.NoError(t, err)
		require.Equal(t, []string{"hall", "kitchen"}, found)
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		err = former.Update(limited, shard, epochOf(1), []string{"attic"}, []string{"hall"})
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		w.Heal(nodes[0])
		w.Until("it is told", time.Minute, func() bool {
			err = former.Update(ctx, shard, epochOf(1), []string{"attic"}, []string{"hall"})
			return !errors.Is(err, ddata.ErrNotEnough)
		})
		require.ErrorIs(t, err, sharding.ErrReplaced)
		require.NoError(t, next.Update(ctx, shard, epochOf(2), []string{"roof"}, nil))
		found, err = stores[2].Open(ctx, shard, epochOf(3))
		require.NoError(t, err)
		require.Equal(t, []string{"hall", "kitchen", "roof"}, found)
	})
}

// The mirror must agree with the decoded value through changes, compactions and new hosts.
func TestAMirrorFollowsTheSharedValue(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		s, err := Share(w.Open("a:1"), ddata.Config{})
		require.NoError(t, err)
		w.AwaitUp(time.Minute)
		ctx, shard, random := t.Context(), sharding.ShardID{Sharding: "sensor"}, rand.New(rand.NewPCG(1, 2))
		k, err := s.key(ctx, shard)
		require.NoError(t, err)
		some := func(n int) (ids []string) {
			for range n {
				ids = append(ids, fmt.Sprint(random.IntN(2000)))
			}
			return ids
		}
		for step := range uint64(60) {
			started := some(100)
			require.NoError(t, s.Update(ctx, shard, epochOf(1+step/30), started, append(some(100), started[5:]...)))
			c, err := k.Get(ctx, ddata.Local)
			require.NoError(t, err)
			require.Equal(t, c.Value(), s.mirror(shard).set)
			require.Len(t, c.Value().running(), s.mirror(shard).running)
		}
		require.Greater(t, s.mirror(shard).set.Version, uint64(2), "the set was compacted")
	})
}

func TestTheCostOfAChangeDoesNotGrowWithTheShard(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		s, err := Share(w.Open("a:1"), ddata.Config{})
		require.NoError(t, err)
		w.AwaitUp(time.Minute)
		allocated := func(entities int) float64 {
			var ids []string
			for i := range entities + 50 {
				ids = append(ids, fmt.Sprint(100_000+i))
			}
			shard := sharding.ShardID{Sharding: "sensor", Shard: entities}
			require.NoError(t, s.Update(t.Context(), shard, epochOf(1), ids[:entities], nil))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for _, id := range ids[entities:] {
				require.NoError(t, s.Update(t.Context(), shard, epochOf(1), []string{id}, nil))
			}
			runtime.ReadMemStats(&after)
			return float64(after.TotalAlloc - before.TotalAlloc)
		}
		measured.AtMost(t, allocated(30_000), 1.5*allocated(3000), "allocated bytes")
	})
}

// Zones number their epochs independently, so a shard must not see its namesake in another zone.
func TestEachZoneRemembersItsOwnEntities(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx, shard := t.Context(), sharding.ShardID{Sharding: "sensor", Shard: 7}
		open := func(zone, other string) *Shared {
			addr := zone + ":1"
			s, err := Share(w.Open(addr, func(c *clustertest.Config) {
				c.Zone, c.Seeds, c.OtherZones = zone, []string{addr}, []string{other + ":1"}
			}), ddata.Config{})
			require.NoError(t, err)
			return s
		}
		eu, us := open("eu", "us"), open("us", "eu")
		w.Until("both zones are ready", time.Minute, func() bool { return eu.data.Ready() && us.data.Ready() })
		require.NoError(t, us.Update(ctx, shard, epochOf(5), []string{"porch"}, nil))
		time.Sleep(time.Minute) // virtual time, in which shared data would spread

		require.NoError(t, eu.Update(ctx, shard, epochOf(1), []string{"hall"}, nil))
		time.Sleep(time.Minute)
		for s, want := range map[*Shared]string{eu: "hall", us: "porch"} {
			found, err := s.Open(ctx, shard, epochOf(6))
			require.NoError(t, err)
			require.Equal(t, []string{want}, found)
		}
	})
}
