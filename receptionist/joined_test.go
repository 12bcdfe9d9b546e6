package receptionist

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
)

// printersOf opens a node, and returns its shared data and what is registered as printers in it.
func printersOf(t *testing.T, w *clustertest.World) (*cluster.Cluster, *ddata.Data, ddata.Key[refs]) {
	cl := w.Open("a:1")
	w.AwaitUp(time.Minute, cl)
	data, err := ddata.Start(cl, ddata.Config{Name: "receptionist"})
	require.NoError(t, err)
	shared, err := ddata.Use[refs](data, sharedKey("", "printers"))
	require.NoError(t, err)
	return cl, data, shared
}

// What a node has registered may arrive before the news that it is a member. Only the
// registrations of nodes that were members are removed.
func TestRegistrationsOfNodesThatHaveJustJoinedStay(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl, data, shared := printersOf(t, w)
		sys := cl.System()
		former := sys.RefOf(actor.Location{System: sys.Name(), Addr: "b:1", UID: 2, Path: "/user/former"})
		joined := sys.RefOf(actor.Location{System: sys.Name(), Addr: "c:1", UID: 3, Path: "/user/joined"})
		listed, err := shared.Update(context.Background(), ddata.Local, func(s refs) refs { return s.Add(former, joined) })
		require.NoError(t, err)

		done := make(chan struct{})
		leader, err := sys.Spawn("", func() actor.Actor {
			r := newReceptionist(cl, data)
			return actor.Func(func(ctx *actor.Context) {
				r.learn(ctx, "", "printers", listed)
				r.present.members = map[uint64]bool{cl.Self().UID: true, 2: true}
				r.members(ctx, presenceOf(cl.State()))
				close(done)
			})
		})
		require.NoError(t, err)
		leader.Tell("the members have changed")
		<-done
		left, err := shared.Get(context.Background(), ddata.Local)
		require.NoError(t, err)
		require.True(t, left.Has(joined))
		require.False(t, left.Has(former))
	})
}

// The look at what is left may come at any moment, even right after such a registration.
func TestStrangersKeepTheirRegistrationsForAMinute(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl, data, shared := printersOf(t, w)
		sys := cl.System()
		_, err := sys.Spawn("", func() actor.Actor { return newReceptionist(cl, data) })
		require.NoError(t, err)
		registered := func(n uint64) func() bool {
			ref := sys.RefOf(actor.Location{System: sys.Name(), Addr: "b:1", UID: n, Path: "/user/printer"})
			_, err := shared.Update(context.Background(), ddata.Local, func(s refs) refs { return s.Add(ref) })
			require.NoError(t, err)
			return func() bool {
				s, err := shared.Get(context.Background(), ddata.Local)
				require.NoError(t, err)
				return s.Has(ref)
			}
		}
		early := registered(2)
		time.Sleep(removeLeftAfter - time.Second)
		late := registered(3)
		time.Sleep(2 * time.Second)
		require.True(t, early())
		time.Sleep(removeLeftAfter)
		require.False(t, early())
		require.False(t, late())
	})
}

// A node that hasn't heard of another for long removes its registrations, although it lives.
func TestAMemberRestoresItsRegistrations(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := w.Open("a:1"), w.Open("b:1")
		require.NoError(t, Start(a))
		require.NoError(t, Start(b))
		w.AwaitUp(time.Minute)
		idle := func() actor.Receiver[string] { return silent{} }
		ref, err := actor.SpawnTyped(b.System(), "printer", idle)
		require.NoError(t, err)
		const printers, news = local.ServiceKey[string]("printers"), pubsub.Topic[string]("news")
		require.NoError(t, printers.Register(b.System(), ref))
		require.NoError(t, news.Subscribe(b.System(), ref))
		time.Sleep(time.Second)
		keys := ddata.Running(a.System())[0].Keys(prefix)
		require.Len(t, keys, 2)
		for _, key := range keys {
			shared, err := ddata.Use[refs](ddata.Running(a.System())[0], key)
			require.NoError(t, err)
			gone, err := shared.Update(context.Background(), ddata.Local, func(s refs) refs { return s.Remove(slices.Collect(s.All())...) })
			require.NoError(t, err)
			require.Zero(t, gone.Len())
			time.Sleep(time.Second)
			back, err := shared.Get(context.Background(), ddata.Local)
			require.NoError(t, err)
			require.Equal(t, 1, back.Len())
		}
	})
}

// The others only have to know that a node has subscribers.
func TestOnlyTheFirstAndTheLastSubscriberOfANodeAreNews(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := w.Open("a:1")
		require.NoError(t, Start(a))
		w.AwaitUp(time.Minute)
		const news = pubsub.Topic[string]("news")
		var subscribers []actor.Ref[string]
		for i := range 3 {
			ref, err := actor.SpawnTyped(a.System(), fmt.Sprint("reader", i), func() actor.Receiver[string] { return silent{} })
			require.NoError(t, err)
			subscribers = append(subscribers, ref)
		}
		told := func(change func(*actor.System, actor.Ref[string]) error, who actor.Ref[string]) uint64 {
			before := ddata.Running(a.System())[0].Stats().Updates
			require.NoError(t, change(a.System(), who))
			time.Sleep(time.Second)
			return ddata.Running(a.System())[0].Stats().Updates - before
		}
		for i, want := range []uint64{1, 0, 0} {
			require.Equal(t, want, told(news.Subscribe, subscribers[i]))
		}
		for i, want := range []uint64{0, 0, 1} {
			require.Equal(t, want, told(news.Unsubscribe, subscribers[i]))
		}
	})
}

type silent struct{}

func (silent) Receive(*actor.Context, string) {}
