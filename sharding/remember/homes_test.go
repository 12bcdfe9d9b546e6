package remember

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

type ping struct{ actor.Returns[bool] }

type ponger struct{}

func (ponger) Receive(ctx *actor.Context, p ping) { actor.Reply(ctx, p, true) }

// homesNode is a node that shards and keeps the homes of its shards.
type homesNode struct {
	*cluster.Cluster
	sh *sharding.Sharding[ping]
}

func openHomesNode(t *testing.T, w *clustertest.World, addr string, store ddata.Store) homesNode {
	t.Helper()
	n := w.Open(addr)
	require.NoError(t, codec.Register[ping](n.System().Registry(), "test.Ping"))
	cfg := ddata.Config{Store: store}
	if store != nil {
		cfg.Durable = []string{"homes/"}
	}
	data, err := ddata.Start(n, cfg)
	require.NoError(t, err)
	homes, err := KeepHomes(n, data, "sensor", nil)
	require.NoError(t, err)
	sh, err := sharding.Start(n, sharding.Config[ping]{
		Name: "sensor", Shards: 30, Placement: homes, RebalanceEvery: 2 * time.Second,
		New: func(*sharding.Entity) actor.Receiver[ping] { return ponger{} },
	})
	require.NoError(t, err)
	return homesNode{n, sh}
}

// use sends to an entity in each shard.
func (n homesNode) use(t *testing.T) {
	t.Helper()
	for i := range 300 {
		_, err := actor.Ask(context.Background(), n.sh.Ref(fmt.Sprint(i)), ping{})
		require.NoError(t, err)
	}
}

func (n homesNode) shards() (all []int) {
	for _, s := range n.sh.Shards() {
		all = append(all, s.Shard)
	}
	return all
}

// balanced waits until each node has had a third of the shards for a while, and returns the shards of
// each node.
func balanced(w *clustertest.World, nodes []homesNode) (all [3][]int) {
	w.Until("each has its share", 2*time.Minute, func() bool {
		return !slices.ContainsFunc(nodes, func(n homesNode) bool { return len(n.shards()) != 10 })
	})
	time.Sleep(10 * time.Second)
	for i, n := range nodes {
		all[i] = n.shards()
	}
	return all
}

func TestANodeThatComesBackGetsItsShards(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1"}
		var nodes []homesNode
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			nodes = append(nodes, openHomesNode(t, w, addr, nil))
		}
		w.AwaitUp(time.Minute)
		nodes[0].use(t)
		before := balanced(w, nodes)
		w.Stop(nodes[1].Cluster)
		nodes[0].use(t)
		time.Sleep(time.Minute) // long enough to be balanced without it
		nodes[1] = openHomesNode(t, w, "b:1", nil)
		require.Equal(t, before, balanced(w, nodes))
	})
}

// Its shards have no host for some seconds after the crash. Nothing moves to fill the gap.
func TestANodeThatCrashesAndIsBackAtOnceGetsItsShards(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1", "c:1"}
		var nodes []homesNode
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			nodes = append(nodes, openHomesNode(t, w, addr, nil))
		}
		w.AwaitUp(time.Minute)
		nodes[0].use(t)
		before := balanced(w, nodes)
		w.Crash(nodes[1].Cluster)
		nodes[1] = openHomesNode(t, w, "b:1", nil)
		w.AwaitUp(time.Minute, nodes[0].Cluster, nodes[1].Cluster, nodes[2].Cluster)
		time.Sleep(20 * time.Second)
		nodes[0].use(t)
		require.Equal(t, before, balanced(w, nodes))
	})
}

func TestShardsAreAtHomeAfterAllNodesHaveStopped(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1"}
		addrs := []string{"a:1", "b:1", "c:1"}
		stores := []*ddata.Memory{{}, {}, {}}
		start := func(first string) (nodes []homesNode) {
			for i, addr := range addrs {
				nodes = append(nodes, openHomesNode(t, w, addr, stores[i]))
			}
			w.AwaitUp(time.Minute)
			_, err := actor.Ask(t.Context(), nodes[0].sh.Ref(first), ping{})
			require.NoError(t, err)
			nodes[0].use(t)
			return nodes
		}
		nodes := start("0")
		before := balanced(w, nodes)
		for _, n := range nodes {
			w.Stop(n.Cluster)
		}
		require.Equal(t, before, balanced(w, start("17")), "in another order, without homes all would be elsewhere")
	})
}

func hosts(shards map[string]int) (all []sharding.Host) {
	for _, addr := range []string{"a", "b", "c", "d"} {
		if n, ok := shards[addr]; ok {
			all = append(all, sharding.Host{Node: membership.Node{Addr: addr, UID: 1}, Shards: n})
		}
	}
	return all
}

func TestAMovedShardGetsANewHomeUnlessItsOldHostMayReturn(t *testing.T) {
	known := homes{}.Put(0, "a").Put(1, "a").Put(2, "b").Put(3, "b")
	for _, c := range []struct {
		what   string
		owners []int
		hosts  map[string]int
		want   map[int]string
	}{
		{"nothing has", []int{0, 0, 1, 1}, map[string]int{"a": 2, "b": 2}, map[int]string{}},
		{"a shard that is new, and one that can't move now", []int{0, -1, 1, 1, 1}, map[string]int{"a": 2, "b": 3}, map[int]string{4: "b"}},
		{"two have changed places", []int{1, 0, 0, 1}, map[string]int{"a": 2, "b": 2}, map[int]string{0: "b", 2: "a"}},
		{"b may come back", []int{0, 0, 0, 0}, map[string]int{"a": 4}, map[int]string{}},
		{"another node has taken b's place", []int{0, 0, 1, 1}, map[string]int{"a": 2, "c": 2}, map[int]string{2: "c", 3: "c"}},
	} {
		require.Equal(t, c.want, moved(known, homeIndexes(hosts(c.hosts), known, len(c.owners)), c.owners, hosts(c.hosts)), c.what)
	}
}

func TestShardsAwayFromTheirHomeNodeAreMovedFirst(t *testing.T) {
	known := homes{}.Put(0, "a").Put(1, "a").Put(2, "b").Put(3, "b").Put(4, "c")
	all := hosts(map[string]int{"a": 4, "b": 0})
	owners := []int{0, 0, 0, 0, 0}
	require.Equal(t, []int{2, 3}, displacedFirst(homeIndexes(all, known, 5), []int{0, 1}, owners))
	require.Equal(t, []int{2, 3, 0}, displacedFirst(homeIndexes(all, known, 5), []int{0, 1, 2}, owners))
	require.Equal(t, []int{2}, displacedFirst(homeIndexes(all, known, 5), []int{4}, owners))
	require.Equal(t, []int{0}, displacedFirst(homeIndexes(all, homes{}, 5), []int{0}, owners))
}
