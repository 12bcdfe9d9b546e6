package pubsub_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

var longNews = strings.Repeat("x", 1<<20+1)

func requireTooLarge(t *testing.T, err error) {
	t.Helper()
	require.ErrorIs(t, err, codec.ErrTooLarge)
	require.ErrorContains(t, err, "1048577 bytes, at most 1048576")
}

func TestAPublicationThatAnotherNodeCantReceiveReachesNobody(t *testing.T) {
	for title, subscribe := range map[string]func(here, there *actor.System, ref actor.Ref[string]) error{
		"a subscriber": func(_, there *actor.System, ref actor.Ref[string]) error { return news.Subscribe(there, ref) },
		"a group":      func(_, there *actor.System, ref actor.Ref[string]) error { return news.SubscribeGroup(there, "g", ref) },
	} {
		t.Run(title, func(t *testing.T) {
			inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
				here, there := nodes[0].System(), nodes[1].System()
				local, heardHere := listener(t, here)
				require.NoError(t, news.Subscribe(here, local))
				time.Sleep(10 * time.Second)
				require.NoError(t, news.Publish(here, longNews), "there is no remote subscriber yet")

				remote, heardThere := listener(t, there)
				require.NoError(t, subscribe(here, there, remote))
				settled()
				requireTooLarge(t, news.Publish(here, longNews))
				requireTooLarge(t, news.PublishContext(t.Context(), here, longNews))
				require.NoError(t, news.Publish(here, "short"))
				settled()
				require.Equal(t, []int{2, 1}, []int{heardHere(), heardThere()})
			})
		})
	}
}

func TestPublishToIsRefusedForBothTopicsOrForNone(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		local, heard := listener(t, nodes[0].System())
		require.NoError(t, news.Subscribe(nodes[0].System(), local))
		defer testkit.Must(pubsub.Topic[any](news).Stream(t.Context(), nodes[1].System(), pubsub.StreamConfig{})).Close()
		_, err := directory.PublishTo(t.Context(), nodes[0].System(), string(news), longNews)
		requireTooLarge(t, err)
		require.Zero(t, heard())

		type unregistered struct{}
		require.ErrorIs(t, pubsub.Topic[any](news).Publish(nodes[0].System(), unregistered{}), codec.ErrUnregistered)
	})
}

func TestANewNodeChecksAPublicationAgainstTheSubscriptionsOfTheCluster(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		open := func(addr string) *actor.System {
			n := w.Open(addr)
			require.NoError(t, receptionist.Start(n))
			return n.System()
		}
		first := open("n0:1")
		local, heard := listener(t, first)
		require.NoError(t, news.Subscribe(first, local))
		require.NoError(t, news.Publish(first, longNews))
		w.AwaitUp(time.Minute)

		requireTooLarge(t, news.Publish(open("n1:1"), longNews))
		require.NoError(t, sport.Publish(open("n2:1"), longNews), "no node subscribes to this topic")
		settled()
		require.Equal(t, 1, heard())
	})
}

// bulletin is a message that counts how often it is encoded.
type bulletin struct{ encodings *atomic.Int32 }

func (b bulletin) AppendWire(_ codec.Scope, out []byte) ([]byte, error) {
	b.encodings.Add(1)
	return out, nil
}

func (*bulletin) DecodeWire(codec.Scope, []byte) error { return nil }

func TestAPublicationIsEncodedOnceForAllNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		const bulletins = pubsub.Topic[bulletin]("bulletins")
		for _, n := range nodes {
			require.NoError(t, codec.Register[bulletin](n.System().Registry(), "bulletin"))
		}
		var streams []*pubsub.Stream[bulletin]
		for _, n := range nodes {
			streams = append(streams, testkit.Must(bulletins.Stream(t.Context(), n.System(), pubsub.StreamConfig{})))
		}
		b := bulletin{new(atomic.Int32)}
		require.NoError(t, bulletins.Publish(nodes[0].System(), b))
		for _, s := range streams {
			testkit.Must(s.Next(t.Context()))
			s.Close()
		}
		require.EqualValues(t, 1, b.encodings.Load())
	})
}

// archive is an entity that counts its messages.
type archive struct{ received *atomic.Int32 }

func (a archive) Receive(*actor.Context, string) { a.received.Add(1) }

func TestALargePublicationReachesAnEntityOnlyFromItsHost(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		var received atomic.Int32
		var archives *sharding.Sharding[string]
		for _, n := range nodes {
			archives = testkit.Must(sharding.Start(n, sharding.Config[string]{
				Name: "archive", Shards: 1, New: func(*sharding.Entity) actor.Receiver[string] { return archive{&received} },
			}))
		}
		require.NoError(t, news.Subscribe(nodes[2].System(), archives.Ref("all")))
		require.NoError(t, news.Publish(nodes[2].System(), "starts the entity"))
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			err := news.Publish(n.System(), longNews)
			if n.Self() == archives.Locate("all").Node {
				require.NoError(t, err)
			} else {
				requireTooLarge(t, err)
			}
		}
		settled()
		require.EqualValues(t, 2, received.Load())
	})
}

func TestALocalTopicTakesAnyMessageOnANodeThatFindsNoCluster(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := w.Open("n0:1", func(c *clustertest.Config) { c.Seeds = []string{"down:1"} })
		require.NoError(t, receptionist.Start(n))
		sys, began := n.System(), time.Now()
		local, heard := listener(t, sys)
		require.NoError(t, news.Subscribe(sys, local))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := news.PublishContext(ctx, sys, longNews)
		requireTooLarge(t, err)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(began))

		for range 3 {
			require.NoError(t, news.Publish(sys, longNews))
		}
		requireTooLarge(t, sport.Publish(sys, longNews)) // it has no local subscriber
		require.Equal(t, 10*time.Second, time.Since(began), "only the node's first seconds are spent waiting")
		settled()
		require.Equal(t, 3, heard())
	})
}

func TestALargePublicationStartsAnEntityOnTheOnlyNodeWithItsRole(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var received atomic.Int32
		open := func(addr, role string) (*actor.System, *sharding.Sharding[string]) {
			n := w.Open(addr, func(c *clustertest.Config) { c.Roles = []string{role} })
			require.NoError(t, receptionist.Start(n))
			defer time.Sleep(10 * time.Second)
			return n.System(), testkit.Must(sharding.Start(n, sharding.Config[string]{
				Name: "archive", Role: "back", Shards: 1, New: func(*sharding.Entity) actor.Receiver[string] { return archive{&received} },
			}))
		}
		back, archives := open("n0:1", "back")
		web, _ := open("n1:1", "web")
		require.NoError(t, news.Subscribe(back, archives.Ref("news")))
		require.NoError(t, sport.Subscribe(back, archives.Ref("sport")))
		time.Sleep(10 * time.Second)
		requireTooLarge(t, news.Publish(web, longNews))
		require.NoError(t, news.Publish(back, longNews))

		open("n2:1", "back")
		requireTooLarge(t, sport.Publish(back, longNews))
		require.EqualValues(t, 1, received.Load())
	})
}
