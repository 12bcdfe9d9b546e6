package components_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/audit"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// quiet is an actor that does nothing.
type quiet struct{}

func (quiet) Receive(*actor.Context, any) {}

// alarms returns what the auditor on a node publishes from now on.
func alarms(t *testing.T, n *cluster.Cluster) <-chan audit.ClaimedTwice {
	t.Helper()
	found := make(chan audit.ClaimedTwice, 100)
	listener, err := n.System().Spawn("alarms", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { found <- ctx.Message().(audit.ClaimedTwice) })
	})
	require.NoError(t, err)
	actor.Subscribe[audit.ClaimedTwice](n.System(), listener)
	return found
}

// Each node starts the singleton with a different role. Each is then the oldest member of its role, so
// both run an instance.
func TestTheAuditReportsASingletonThatRunsTwice(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Twice = true
		a, b := w.Open("a:1", role("blue")), w.Open("b:1", role("green"))
		w.AwaitUp(20 * time.Second)
		found := alarms(t, a)
		for role, n := range map[string]*cluster.Cluster{"blue": a, "green": b} {
			_, err := singleton.Start(n, singleton.Config[any]{Name: "clerk", Role: role, New: func() actor.Receiver[any] { return quiet{} }})
			require.NoError(t, err)
		}
		time.Sleep(time.Minute)
		x := <-found
		require.Equal(t, "singleton clerk", x.What)
		require.Equal(t, []membership.Node{a.Self(), b.Self()}, []membership.Node{x.Older.Node, x.Newer.Node})
		require.True(t, x.Older.Epoch.Older(x.Newer.Epoch))
		time.Sleep(5 * time.Minute)
		require.Empty(t, found, "an alarm comes once")
		require.EqualValues(t, 1, clusteraccess.Of(a.System()).Audit.Found())
		require.Zero(t, clusteraccess.Of(b.System()).Audit.Found(), "the oldest member is the auditor")
	})
}

// Node b claims a shard that node a hosts. The regions would correct a real duplicate by themselves, so
// the test gives the audit a fake claim.
func TestTheAuditReportsAShardThatRunsTwice(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Twice = true
		nodes := w.Start("a:1", "b:1")
		a, b := nodes[0], nodes[1]
		found := alarms(t, a)
		cfg := sharding.Config[any]{Name: "counter", Shards: 2, New: func(*sharding.Entity) actor.Receiver[any] { return quiet{} }}
		counters, err := sharding.Start(a, cfg)
		require.NoError(t, err)
		cfg.New, cfg.ProxyOnly = nil, true
		_, err = sharding.Start(b, cfg)
		require.NoError(t, err)
		counters.Ref("ada").Tell("start")
		w.Until("a hosts the shard", 30*time.Second, func() bool { return len(counters.Shards()) == 1 })
		time.Sleep(5 * time.Minute)
		require.Empty(t, found)

		hosted := counters.Shards()[0]
		newer := hosted.Epoch.Next()
		clusteraccess.Of(b.System()).Audit.Add("sharding counter", func() []audit.Claim { return []audit.Claim{{Shard: hosted.Shard, Epoch: newer}} })
		time.Sleep(time.Minute)
		require.Equal(t, audit.ClaimedTwice{
			What: "sharding counter", Shard: hosted.Shard,
			Older: audit.Owner{Node: a.Self(), Epoch: hosted.Epoch}, Newer: audit.Owner{Node: b.Self(), Epoch: newer},
		}, <-found)
	})
}

// Shards move away from each node and back. Then one node leaves and another crashes. Each state lasts
// long enough for the audit to raise an alarm, and the World fails the test if it does.
func TestHandOversAreNoAlarm(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		var counters []*sharding.Sharding[any]
		for _, n := range nodes {
			_, err := singleton.Start(n, singleton.Config[any]{Name: "clerk", New: func() actor.Receiver[any] { return quiet{} }})
			require.NoError(t, err)
			c, err := sharding.Start(n, sharding.Config[any]{Name: "counter", Shards: 12, New: func(*sharding.Entity) actor.Receiver[any] { return quiet{} }})
			require.NoError(t, err)
			counters = append(counters, c)
		}
		startAll := func(from *sharding.Sharding[any]) {
			for i := range 100 {
				from.Ref(fmt.Sprint(i)).Tell("start")
			}
			time.Sleep(time.Minute)
		}
		startAll(counters[0])
		for _, c := range counters {
			require.Len(t, c.Shards(), 4)
			require.NoError(t, c.Drain(t.Context()))
			time.Sleep(time.Minute)
			c.Resume()
			time.Sleep(time.Minute)
		}
		w.Stop(nodes[0])
		time.Sleep(time.Minute)
		w.Crash(nodes[2])
		startAll(counters[1])
		require.Len(t, counters[1].Shards(), 12)
	})
}

func role(name string) func(*clustertest.Config) {
	return func(c *clustertest.Config) { c.Roles = []string{name} }
}
