package receptionist_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// sleeper takes a second for each message.
type sleeper struct{}

func (sleeper) Receive(*actor.Context, string) { time.Sleep(time.Second) }

func TestAFullSubscriberThatBlocksSendersDelaysNobody(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1", host), open(t, w, "b:1")
		sys, h := a.System(), make(heard, 100)
		blocking := actor.Mailbox{Max: 1, Overflow: actor.BlockSender, Wait: time.Minute}
		newSleeper := func() actor.Receiver[string] { return sleeper{} }
		cfg := sharding.Config[string]{
			Name: "sleeper", Role: "host", Shards: 1, Options: []actor.SpawnOption{blocking},
			New: func(*sharding.Entity) actor.Receiver[string] { return sleeper{} },
		}
		entities := testkit.Must(sharding.Start(a, cfg))
		testkit.Must(sharding.Start(b, cfg))
		w.AwaitUp(time.Minute)
		for _, ref := range []actor.Ref[string]{
			entities.Ref("by ref"),
			entities.ByID(func(string) string { return "by id" }),
			testkit.Must(router.PoolTyped(sys, "all", 2, newSleeper, router.FanOut{}, router.RouteeOptions{blocking})),
			testkit.Must(router.GroupTyped[string](sys, "one", router.RefsOf(entities.Ref("behind a router")), router.RoundRobin{})),
			testkit.Must(actor.SpawnTyped(sys, "quick", func() actor.Receiver[string] { return recorder{name: "quick", heard: h} })),
		} {
			require.NoError(t, news.Subscribe(sys, ref))
		}
		settled()
		require.Len(t, h.after(t, a, "starts the entities"), 1)
		for _, publisher := range []*actor.System{sys, b.System()} {
			time.Sleep(10 * time.Second)
			begun := time.Now()
			for i := range 6 {
				require.NoError(t, news.Publish(publisher, fmt.Sprint(i)))
			}
			for range 6 {
				<-h
			}
			require.Less(t, time.Since(begun), time.Second/2)
		}
	})
}

// quitter is a handler that ends its goroutine.
type quitter struct{}

func (quitter) Deliver(any, actor.PID) error { runtime.Goexit(); return nil }

func TestASubscriberThatEndsItsGoroutineHarmsNoOther(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1"), open(t, w, "b:1")
		sys, h := a.System(), make(heard, 100)
		w.AwaitUp(time.Minute)
		require.NoError(t, news.Subscribe(sys, actor.Narrow[string](sys.NewRef("/quitter", quitter{}))))
		require.NoError(t, news.Subscribe(sys, testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[string] { return recorder{name: "other", heard: h} }))))
		settled()
		require.Equal(t, []string{"other remote"}, h.after(t, b, "remote"))
		require.Equal(t, []string{"other local"}, h.after(t, a, "local"))
		require.EqualValues(t, 2, sys.Dropped(actor.DropRefused))
	})
}
