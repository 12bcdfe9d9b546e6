package receptionist_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit"
)

// open starts a node with the cluster's receptionist, and doesn't wait for it to join.
func open(t *testing.T, w *clustertest.World, addr string, change ...func(*clustertest.Config)) *cluster.Cluster {
	t.Helper()
	n := w.Open(addr, change...)
	require.NoError(t, receptionist.Start(n))
	return n
}

func inZone(zone, seed string, others ...string) func(*clustertest.Config) {
	return func(c *clustertest.Config) { c.Zone, c.Seeds, c.OtherZones = zone, []string{seed}, others }
}

// inEveryForm runs a test whose actors live in host, and whose calls are made in caller: in one
// process, on two nodes, and in two zones.
func inEveryForm(t *testing.T, test func(t *testing.T, host, caller *actor.System)) {
	t.Run("local", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			sys := testkit.New(t)
			test(t, sys, sys)
		})
	})
	t.Run("cluster", func(t *testing.T) {
		clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
			a, b := open(t, w, "a:1"), open(t, w, "b:1")
			w.AwaitUp(time.Minute)
			test(t, a.System(), b.System())
		})
	})
	t.Run("zones", func(t *testing.T) {
		clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
			a, b := open(t, w, "a:1", inZone("eu", "a:1", "b:1")), open(t, w, "b:1", inZone("us", "b:1", "a:1"))
			w.Until("the zones know each other", time.Minute, func() bool { return len(a.State().Zones())+len(b.State().Zones()) == 2 })
			time.Sleep(3 * time.Second)
			test(t, a.System(), b.System())
		})
	})
}

// replicated waits for the time within which other zones learn of a change.
func replicated() { time.Sleep(300 * time.Millisecond) }

func spawn[M any](t *testing.T, sys *actor.System, receive func(*actor.Context), opts ...actor.SpawnOption) actor.Ref[M] {
	t.Helper()
	pid, err := sys.Spawn("", func() actor.Actor { return actor.Func(receive) }, opts...)
	require.NoError(t, err)
	return actor.Narrow[M](pid)
}

func idle(*actor.Context) {}

func find[M any](t *testing.T, sys *actor.System, key local.ServiceKey[M]) []actor.Ref[M] {
	t.Helper()
	l, err := key.Find(context.Background(), sys)
	require.NoError(t, err)
	return l.Refs
}

// namesake subscribes and registers a probe for a type, and returns a function that uses both keys.
func namesake[M any](t *testing.T, host, caller *actor.System, name string, msg M) (use func()) {
	require.NoError(t, codec.Register[M](host.Registry(), name))
	require.NoError(t, codec.Register[M](caller.Registry(), name))
	p := testkit.NewProbe(t, host)
	require.NoError(t, pubsub.Topic[M]("events").Subscribe(host, testkit.Ref[M](p)))
	require.NoError(t, local.ServiceKey[M]("events").Register(host, testkit.Ref[M](p)))
	return func() {
		refs := find(t, caller, local.ServiceKey[M]("events"))
		require.Len(t, refs, 1)
		require.Equal(t, p.PID().Path(), refs[0].Path())
		require.NoError(t, pubsub.Topic[M]("events").Publish(caller, msg))
		p.Expect(msg)
		p.ExpectNoMessage(time.Second)
	}
}

func TestTypesWithOneShortNameAreKeptApart(t *testing.T) {
	inEveryForm(t, func(t *testing.T, host, caller *actor.System) {
		var uses []func()
		{
			type created struct{ Order int }
			uses = append(uses, namesake(t, host, caller, "orders.Created", created{1}))
		}
		{
			type created struct{ User string }
			uses = append(uses, namesake(t, host, caller, "users.Created", created{"ann"}))
		}
		replicated()
		for _, use := range uses {
			use()
		}
	})
}

func TestATypeMayBeRegisteredAfterItsFirstUse(t *testing.T) {
	type late struct{ N int }
	inEveryForm(t, func(t *testing.T, host, caller *actor.System) {
		p, topic := testkit.NewProbe(t, host), pubsub.Topic[late]("late")
		require.NoError(t, topic.Subscribe(host, testkit.Ref[late](p)))
		require.NoError(t, codec.Register[late](host.Registry(), "Late"))
		require.NoError(t, codec.Register[late](caller.Registry(), "Late"))
		require.NoError(t, topic.Subscribe(host, testkit.Ref[late](p)))
		replicated()
		require.NoError(t, topic.Publish(caller, late{1}))
		p.Expect(late{1})
		p.ExpectNoMessage(time.Second)
	})
}

type panicking struct{}

func (panicking) Deliver(any, actor.PID) error { panic("bad handler") }

func TestABadSubscriberHarmsOnlyItself(t *testing.T) {
	inEveryForm(t, func(t *testing.T, host, caller *actor.System) {
		stuck := make(chan struct{})
		defer close(stuck)
		adapters := make(chan actor.Ref[string], 1)
		slow := spawn[string](t, host, func(ctx *actor.Context) {
			if ctx.Message() == "adapt" {
				adapters <- actor.Adapt(ctx, func(s string) string { return s })
			}
			<-stuck
		}, actor.Mailbox{Max: 1, Overflow: actor.BlockSender})
		slow.Tell("adapt")
		p := testkit.NewProbe(t, host)
		routed, err := router.GroupTyped[string](host, "", router.RefsOf(slow), router.RoundRobin{})
		require.NoError(t, err)
		for _, ref := range []actor.Ref[string]{
			slow, routed, <-adapters, actor.Narrow[string](host.RefAt("", slow.Path())), actor.Narrow[string](host.NewRef("/bad", panicking{})), testkit.Ref[string](p),
		} {
			require.NoError(t, news.Subscribe(host, ref))
		}
		require.NoError(t, printers.Subscribe(host, slow))
		replicated()
		began := time.Now()
		for i := range 5 {
			require.NoError(t, news.Publish(caller, fmt.Sprint(i)))
			require.NoError(t, printers.Register(host, spawn[string](t, host, idle)))
		}
		require.Equal(t, []any{"0", "1", "2", "3", "4"}, p.NextN(5))
		require.Len(t, find(t, host, printers), 5)
		require.Less(t, time.Since(began), 100*time.Millisecond)
		require.GreaterOrEqual(t, host.Dropped(actor.DropMailboxFull), uint64(20))
	})
}

func TestListingsOfALargeKeyAreCombined(t *testing.T) {
	inEveryForm(t, func(t *testing.T, host, caller *actor.System) {
		const actors = 600
		listings := make(chan int, 2*actors)
		require.NoError(t, printers.Subscribe(caller, spawn[any](t, caller, func(ctx *actor.Context) {
			listings <- len(ctx.Message().(local.Listing[string]).Refs)
		})))
		summary := func() (listed, last int) {
			for replicated(); len(listings) > 0; listed += last {
				last = <-listings
			}
			return listed, last
		}
		var refs []actor.Ref[string]
		for i := range actors {
			refs = append(refs, spawn[string](t, host, idle))
			require.NoError(t, printers.Register(host, refs[i]))
		}
		listed, last := summary()
		require.Equal(t, actors, last)
		require.Less(t, listed, 10*actors)
		for _, ref := range refs {
			host.StopActor(ref)
		}
		listed, last = summary()
		require.Zero(t, last)
		require.Less(t, listed, 10*actors)
	})
}

func TestCallsFailAfterTheSystemHasStopped(t *testing.T) {
	inEveryForm(t, func(t *testing.T, _, caller *actor.System) {
		ref := spawn[string](t, caller, idle)
		require.NoError(t, news.Subscribe(caller, ref))
		require.NoError(t, caller.Stop(context.Background()))
		_, notFound := printers.Find(context.Background(), caller)
		_, notCounted := news.Count(context.Background(), caller)
		for _, err := range []error{notFound, notCounted, news.Publish(caller, "late"), news.Subscribe(caller, ref), printers.Send(caller, "late")} {
			require.ErrorIs(t, err, actor.ErrStopped)
		}
	})
}
