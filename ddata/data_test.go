package ddata_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

type node struct {
	*cluster.Cluster
	data *ddata.Data
}

// start starts nodes, and waits until they have all data.
func start(t *testing.T, w *clustertest.World, addrs ...string) []*node {
	t.Helper()
	return startWith(t, w, ddata.Config{}, addrs...)
}

func startWith(t *testing.T, w *clustertest.World, cfg ddata.Config, addrs ...string) []*node {
	t.Helper()
	var nodes []*node
	for _, a := range addrs {
		n := w.Open(a)
		data, err := ddata.Start(n, cfg)
		require.NoError(t, err)
		nodes = append(nodes, &node{n, data})
	}
	w.AwaitUp(time.Minute)
	w.Until("all have the data", time.Minute, func() bool {
		return !slices.ContainsFunc(nodes, func(n *node) bool { return !n.data.Ready() })
	})
	return nodes
}

func use[T ddata.Type[T]](t *testing.T, n *node, name string) ddata.Key[T] {
	t.Helper()
	key, err := ddata.Use[T](n.data, name)
	require.NoError(t, err)
	return key
}

func TestNodesSeeEachOthersChanges(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx := context.Background()
		nodes := start(t, w, "a:1", "b:1", "c:1")
		for _, n := range nodes {
			for range 100 {
				_, err := use[ddata.PNCounter](t, n, "visits").Update(ctx, ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) })
				require.NoError(t, err)
			}
		}
		began := time.Now()
		w.Until("all have counted all", time.Minute, func() bool {
			return !slices.ContainsFunc(nodes, func(n *node) bool {
				c, err := use[ddata.PNCounter](t, n, "visits").Get(ctx, ddata.Local)
				return err != nil || c.Value() != 300
			})
		})
		require.Less(t, time.Since(began), 200*time.Millisecond, "news is told at once")

		late := start(t, w, "d:1")[0] // gets the data from before it joined
		c, err := use[ddata.PNCounter](t, late, "visits").Get(ctx, ddata.Local)
		require.NoError(t, err)
		require.EqualValues(t, 300, c.Value())
	})
}

// Both sides of a partition keep working, and agree once it has healed. Meanwhile only one side has a
// majority.
func TestAPartitionMergesWhenItHeals(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx := context.Background()
		nodes := start(t, w, "a:1", "b:1", "c:1")
		add := func(n *node, element string, level ddata.Level) error {
			_, err := use[ddata.ORSet[string]](t, n, "cart").Update(ctx, level, func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add(element) })
			return err
		}
		require.NoError(t, add(nodes[0], "pen", ddata.All))
		w.Cut(nodes[0].Cluster)
		require.NoError(t, add(nodes[1], "ink", ddata.Majority))
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		left, err := use[ddata.ORSet[string]](t, nodes[0], "cart").Update(limited, ddata.Majority, func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Remove("pen") })
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		require.Empty(t, slices.Collect(left.All()), "this node has made the change")
		w.Heal(nodes[0].Cluster)
		w.Until("all have the same", time.Minute, func() bool {
			return !slices.ContainsFunc(nodes, func(n *node) bool {
				s, err := use[ddata.ORSet[string]](t, n, "cart").Get(ctx, ddata.Local)
				return err != nil || !slices.Equal(slices.Collect(s.All()), []string{"ink"})
			})
		})
	})
}

func TestChangesAndSubscriptionsFollowAKeyUntilItIsDeleted(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx, cancel := context.WithCancel(context.Background())
		nodes := start(t, w, "a:1", "b:1")
		name := use[ddata.LWWRegister[string]](t, nodes[0], "room/1")
		var got []string
		done := make(chan struct{})
		go func() {
			defer close(done)
			for r := range use[ddata.LWWRegister[string]](t, nodes[1], "room/1").Changes(ctx) {
				value, _ := r.Get()
				got = append(got, value)
			}
		}()
		probe := testkit.NewProbe(t, nodes[1].System())
		use[ddata.LWWRegister[string]](t, nodes[1], "room/").SubscribePrefix(probe)
		for _, value := range []string{"red", "blue"} {
			synctest.Wait()
			_, err := name.Update(ctx, ddata.All, func(r ddata.LWWRegister[string]) ddata.LWWRegister[string] { return r.Set(value) })
			require.NoError(t, err)
			changed := testkit.ExpectAs[ddata.Changed[ddata.LWWRegister[string]]](probe)
			require.Equal(t, "room/1", changed.Key)
			seen, _ := changed.Value.Get()
			require.Equal(t, value, seen)
		}
		synctest.Wait() // Changes skips values that are replaced before it gets to them
		require.NoError(t, name.Delete(ctx, ddata.All))
		require.True(t, testkit.ExpectAs[ddata.Changed[ddata.LWWRegister[string]]](probe).Deleted)
		<-done // the deletion has stopped the loop
		cancel()
		require.Equal(t, []string{"", "red", "blue"}, got)
		_, err := name.Get(context.Background(), ddata.Local)
		require.ErrorIs(t, err, ddata.ErrDeleted)
	})
}

func TestBadTypesKeysLevelsAndSettingsReturnErrors(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx := context.Background()
		n := start(t, w, "a:1")[0]
		type unknown struct{ X int }
		_, err := ddata.Use[ddata.ORSet[unknown]](n.data, "x")
		require.ErrorContains(t, err, "registered")
		_, err = ddata.Use[ddata.Flag](n.data, "")
		require.ErrorContains(t, err, "1 to 1024 bytes")
		_, err = use[ddata.Flag](t, n, "x").Update(ctx, ddata.Local, ddata.Flag.On)
		require.NoError(t, err)
		_, err = use[ddata.PNCounter](t, n, "x").Get(ctx, ddata.Local)
		require.ErrorContains(t, err, "used for Flag")
		_, err = use[ddata.Flag](t, n, "y").Update(ctx, ddata.Level{Nodes: 3}, ddata.Flag.On)
		require.True(t, errors.Is(err, ddata.ErrTooFewNodes), "%v", err)
		_, err = ddata.Start(n.Cluster, ddata.Config{GossipEvery: -1})
		require.ErrorContains(t, err, "GossipEvery")
	})
}

// forwarder is a handler without an actor behind it, like the handler of an entity's ref.
type forwarder struct{ to actor.PID }

func (f forwarder) Deliver(msg any, from actor.PID) error { return f.to.TellFrom(msg, from) }

func TestASubscriberThatCannotBeWatchedStaysSubscribed(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		node := start(t, w, "a:1")[0]
		probe := testkit.NewProbe(t, node.System())
		flag := use[ddata.Flag](t, node, "flag")
		flag.Subscribe(node.System().NewRef("/forwarder", forwarder{probe.PID()}))
		synctest.Wait()
		_, err := flag.Update(t.Context(), ddata.Local, ddata.Flag.On)
		require.NoError(t, err)
		testkit.ExpectAs[ddata.Changed[ddata.Flag]](probe)
	})
}

func TestAFullSubscriberDelaysNoOtherAndGetsTheLatestValue(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type register = ddata.LWWRegister[int]
		node := start(t, w, "a:1")[0]
		key, release, latest := use[register](t, node, "key"), make(chan struct{}), make(chan int, 10)
		key.Subscribe(testkit.Must(node.System().Spawn("slow", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				<-release
				n, _ := ctx.Message().(ddata.Changed[register]).Value.Get()
				latest <- n
			})
		}, actor.Mailbox{Max: 1, Overflow: actor.BlockSender, Wait: time.Minute})))
		probe := testkit.NewProbe(t, node.System())
		key.Subscribe(probe)
		func() {
			defer close(release)
			for n := range 5 {
				_, err := key.Update(t.Context(), ddata.Local, func(r register) register { return r.Set(n) })
				require.NoError(t, err)
				testkit.ExpectAs[ddata.Changed[register]](probe)
				synctest.Wait() // the slow subscriber takes the first value before the second arrives
			}
			time.Sleep(3500 * time.Millisecond) // the mailbox is still full at the first attempts
		}()
		time.Sleep(5 * time.Second)
		require.Equal(t, []int{0, 1, 4}, []int{<-latest, <-latest, <-latest})
		require.Empty(t, latest)
	})
}

// An idle replicator has no tick for an hour here, so the write must resume the ticks.
func TestAWriteAfterAnIdlePeriodEndsOnTime(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := startWith(t, w, ddata.Config{GossipEvery: time.Hour, Timeout: time.Second}, "a:1", "b:1")
		time.Sleep(10 * time.Second)
		w.Cut(nodes[1].Cluster)
		begun := time.Now()
		_, err := use[ddata.Flag](t, nodes[0], "k").Update(t.Context(), ddata.All, ddata.Flag.On)
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		require.Less(t, time.Since(begun), 1200*time.Millisecond)
	})
}
