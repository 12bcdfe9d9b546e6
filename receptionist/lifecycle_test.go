package receptionist_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit"
)

func dataOf(n *cluster.Cluster) *ddata.Data { return component.All[*ddata.Data](n.System())[0] }

// warnings counts the warnings and errors of a node that contain a text.
func warnings(t *testing.T, n *cluster.Cluster, text string) *atomic.Int64 {
	count := new(atomic.Int64)
	t.Cleanup(n.System().FollowLog(zerolog.WarnLevel, func(line actor.LogLine) {
		if strings.Contains(fmt.Sprintf("%s", line), text) {
			count.Add(1)
		}
	}))
	return count
}

func TestANodeThatHasNotJoinedDoesNotReportNone(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1")
		far := testkit.NewProbe(t, a.System())
		require.NoError(t, news.Subscribe(a.System(), testkit.Ref[string](far)))
		require.NoError(t, printers.Register(a.System(), testkit.Ref[string](far)))
		w.AwaitUp(time.Minute)
		w.Net.Cut("a:1", "b:1")
		b := open(t, w, "b:1").System()
		_, err := printers.Find(context.Background(), b)
		require.ErrorIs(t, err, actor.ErrTimeout)
		require.ErrorIs(t, err, cluster.ErrNotReady, "the error says why")

		near, listings := testkit.NewProbe(t, b), testkit.NewProbe(t, b)
		require.NoError(t, news.Subscribe(b, testkit.Ref[string](near)))
		require.NoError(t, printers.Subscribe(b, listings))
		require.NoError(t, news.Publish(b, "one"))
		require.NoError(t, printers.Send(b, "two"))
		require.NoError(t, news.Publish(b, "three"))
		require.Equal(t, []any{"one", "three"}, near.NextN(2), "local subscribers don't wait")
		w.Net.Heal("a:1", "b:1")
		require.Len(t, find(t, b, printers), 1)
		require.NoError(t, news.Publish(b, "four"))
		require.ElementsMatch(t, []any{"one", "two", "three", "four"}, far.NextN(4))
		require.Len(t, testkit.ExpectAs[local.Listing[string]](listings).Refs, 1)
		near.Expect("four")
		settled()
		require.NoError(t, news.Publish(a.System(), "five"))
		near.Expect("five")
	})
}

func TestWaitsEndOnANodeThatNeverJoins(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"nobody:1"}
		n := open(t, w, "a:1")
		require.NoError(t, news.Publish(n.System(), "lost"))
		time.Sleep(11 * time.Second)
		require.EqualValues(t, 1, n.System().Dropped(actor.DropUnreachable))

		failed := make(chan error)
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
			defer cancel()
			_, err := news.Count(ctx, n.System())
			failed <- err
		}()
		settled()
		w.Stop(n)
		err := <-failed
		require.Error(t, err)
		require.NotErrorIs(t, err, actor.ErrTimeout)
	})
}

func TestRenamingAGoTypeKeepsTopicsGroupsAndServices(t *testing.T) {
	type price struct{ Cents int }
	type quote struct{ Cents int }
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1").System(), open(t, w, "b:1").System()
		require.NoError(t, codec.Register[price](a.Registry(), "Price.v1"))
		require.NoError(t, codec.Register[quote](b.Registry(), "Price.v1"))
		w.AwaitUp(time.Minute)
		p := testkit.NewProbe(t, a)
		var shared atomic.Int64
		count := func(*actor.Context) { shared.Add(1) }
		require.NoError(t, pubsub.Topic[price]("prices").Subscribe(a, testkit.Ref[price](p)))
		require.NoError(t, local.ServiceKey[price]("board").Register(a, testkit.Ref[price](p)))
		require.NoError(t, pubsub.Topic[price]("prices").SubscribeGroup(a, "labels", spawn[price](t, a, count)))
		require.NoError(t, pubsub.Topic[quote]("prices").SubscribeGroup(b, "labels", spawn[quote](t, b, count)))
		settled()
		require.NoError(t, pubsub.Topic[quote]("prices").Publish(b, quote{1}))
		p.Expect(price{1})
		require.NoError(t, local.ServiceKey[quote]("board").Send(b, quote{2}))
		p.Expect(price{2})
		settled()
		require.EqualValues(t, 1, shared.Load(), "it is one group")
		topics, err := pubsub.CountTopics(context.Background(), b)
		require.NoError(t, err)
		require.Equal(t, 1, topics)

		require.NoError(t, local.ServiceKey[quote]("board").Deregister(b, find(t, b, local.ServiceKey[quote]("board"))[0]))
		settled()
		require.Empty(t, find(t, a, local.ServiceKey[price]("board")))
	})
}

func TestATopicWithoutTheClustersReceptionistIsReported(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		with, without := open(t, w, "a:1"), w.Open("b:1")
		w.AwaitUp(time.Minute)
		for n, want := range map[*cluster.Cluster]int64{with: 0, without: 1} {
			reported := warnings(t, n, "call receptionist.Start")
			require.NoError(t, news.Subscribe(n.System(), spawn[string](t, n.System(), idle)))
			require.NoError(t, news.Publish(n.System(), "hello"))
			require.Equal(t, want, reported.Load())
		}
	})
}

func TestEndedTopicsLeaveNoKeys(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1"), open(t, w, "b:1")
		w.AwaitUp(time.Minute)
		for round := range 10 {
			ref := spawn[string](t, a.System(), idle)
			for i := range 50 {
				require.NoError(t, pubsub.Topic[string](fmt.Sprint(round, "-", i)).Subscribe(a.System(), ref))
			}
			settled()
			a.System().StopActor(ref)
			settled()
		}
		require.Len(t, dataOf(b).Keys(""), 2, "one chunk for each node")
		topics, err := pubsub.CountTopics(context.Background(), b.System())
		require.NoError(t, err)
		require.Zero(t, topics)
	})
}

// Other nodes only need to know whether a node has any subscribers.
func TestOnlyTheFirstAndTheLastSubscriberOfANodeAreNews(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1")
		w.AwaitUp(time.Minute)
		settled()
		refs := []actor.Ref[string]{spawn[string](t, a.System(), idle), spawn[string](t, a.System(), idle)}
		updates := func(change func(*actor.System, actor.Ref[string]) error, who int) uint64 {
			before := dataOf(a).Stats().Updates
			require.NoError(t, change(a.System(), refs[who]))
			settled()
			return dataOf(a).Stats().Updates - before
		}
		require.Equal(t, []uint64{1, 0, 0, 1}, []uint64{updates(news.Subscribe, 0), updates(news.Subscribe, 1), updates(news.Unsubscribe, 0), updates(news.Unsubscribe, 1)})
	})
}

func TestARegistrationCostsTheSameInALargeKey(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1").System(), open(t, w, "b:1").System()
		w.AwaitUp(time.Minute)
		allocations := func(actors int) float64 {
			for range actors {
				require.NoError(t, printers.Register(a, spawn[string](t, a, idle)))
			}
			settled()
			return testing.AllocsPerRun(10, func() {
				ref := spawn[string](t, a, idle)
				require.NoError(t, printers.Register(a, ref))
				time.Sleep(time.Millisecond)
				require.NoError(t, printers.Deregister(a, ref))
				require.NoError(t, printers.Send(b, "a page"))
				time.Sleep(time.Millisecond)
			})
		}
		small := allocations(160)
		require.Less(t, allocations(1600), 1.5*small)
	})
}

func TestAnOversizedNameHarmsOnlyItsTopic(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1"), open(t, w, "b:1")
		w.AwaitUp(time.Minute)
		p, reported := testkit.NewProbe(t, a.System()), warnings(t, a, "choose one of at most 4096")
		huge := pubsub.Topic[string](strings.Repeat("x", 2<<20))
		require.NoError(t, huge.Subscribe(a.System(), testkit.Ref[string](p)))
		require.NoError(t, news.Subscribe(a.System(), testkit.Ref[string](p)))
		settled()
		require.NoError(t, huge.Publish(a.System(), "local"))
		require.NoError(t, news.Publish(b.System(), "remote"))
		require.Equal(t, []any{"local", "remote"}, p.NextN(2))
		require.EqualValues(t, 1, reported.Load())
	})
}

// The leader is a lighthouse, so another node has to clean up.
func TestTopicsWorkBesideALighthouse(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		lighthouse := w.Open("a:1", func(c *clustertest.Config) { c.Roles = []string{"lighthouse"} })
		b, c, d := open(t, w, "b:1"), open(t, w, "c:1"), open(t, w, "d:1")
		w.AwaitUp(time.Minute)
		p, guest := testkit.NewProbe(t, c.System()), testkit.NewProbe(t, lighthouse.System())
		require.NoError(t, news.Subscribe(c.System(), testkit.Ref[string](p)))
		require.NoError(t, printers.Register(d.System(), spawn[string](t, d.System(), idle)))
		time.Sleep(20 * time.Second)
		require.NoError(t, news.Subscribe(c.System(), actor.Narrow[string](c.System().RefOf(guest.PID().Location()))))
		require.NoError(t, news.Publish(b.System(), "hello"))
		p.Expect("hello")
		guest.Expect("hello")
		for _, n := range []*cluster.Cluster{lighthouse, b, c, d} {
			require.NoError(t, n.Ready())
		}
		require.Len(t, dataOf(b).Keys(""), 3, "the lighthouse isn't taken for a legacy node")
		w.Stop(d)
		w.Until("the chunk of the node that has left is deleted", 30*time.Second, func() bool { return len(dataOf(c).Keys("")) == 2 })
		require.Empty(t, find(t, b.System(), printers))
	})
}

// A node's registrations may arrive before the news that it is a member.
func TestChunksOfUnknownNodesStayForAMinute(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1")
		w.AwaitUp(time.Minute)
		const name = "node//2a/0/b:1"
		chunk, err := ddata.Use[ddata.ORSet[string]](dataOf(a), name)
		require.NoError(t, err)
		_, err = chunk.Update(context.Background(), ddata.Local, func(s ddata.ORSet[string]) ddata.ORSet[string] {
			return s.Add(`"presence" "" ""`, "of a later version", `"actor" "/user/x" "no number" 2`)
		})
		require.NoError(t, err)
		time.Sleep(55 * time.Second)
		require.Contains(t, dataOf(a).Keys(""), name)
		time.Sleep(10 * time.Second)
		require.NotContains(t, dataOf(a).Keys(""), name)
	})
}

// A node that hasn't heard from a member for a long time deletes that member's chunks, although the
// member is alive.
func TestAMemberRestoresItsRegistrations(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1"), open(t, w, "b:1")
		w.AwaitUp(time.Minute)
		require.NoError(t, printers.Register(b.System(), spawn[string](t, b.System(), idle)))
		settled()
		name := fmt.Sprintf("node//%x/0/b:1", b.Self().UID)
		chunk, err := ddata.Use[ddata.ORSet[string]](dataOf(a), name)
		require.NoError(t, err)
		require.Contains(t, dataOf(a).Keys(""), name)
		require.NoError(t, chunk.Delete(context.Background(), ddata.Local))
		settled()
		require.NotContains(t, dataOf(a).Keys(""), name)
		require.Len(t, find(t, a.System(), printers), 1)
	})
}

// The oldest member of each zone runs no receptionist.
func TestTopicsCrossZonesBesideLighthouses(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		eu, us := inZone("eu", "a:1", "c:1"), inZone("us", "c:1", "a:1")
		a, c := w.Open("a:1", eu), w.Open("c:1", us)
		time.Sleep(5 * time.Second)
		b, d := open(t, w, "b:1", eu), open(t, w, "d:1", us)
		w.AwaitUp(time.Minute, a, b)
		w.AwaitUp(time.Minute, c, d)
		time.Sleep(10 * time.Second)
		p := testkit.NewProbe(t, d.System())
		require.NoError(t, news.Subscribe(d.System(), testkit.Ref[string](p)))
		require.NoError(t, printers.Register(d.System(), testkit.Ref[string](p)))
		replicated()
		require.NoError(t, news.Publish(b.System(), "hello"))
		p.Expect("hello")
		require.Len(t, find(t, b.System(), printers), 1)
	})
}
