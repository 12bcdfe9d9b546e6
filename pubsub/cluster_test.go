package pubsub_test

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

// inCluster runs f with a cluster of three nodes.
func inCluster(t *testing.T, f func(t *testing.T, nodes []*cluster.Cluster)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var nodes []*cluster.Cluster
		for i := range 3 {
			nodes = append(nodes, w.Open(fmt.Sprintf("n%d:1", i)))
			require.NoError(t, receptionist.Start(nodes[i]))
		}
		w.AwaitUp(time.Minute)
		f(t, nodes)
	})
}

// settled waits for the time within which all nodes are guaranteed to know a subscription.
func settled() { time.Sleep(100 * time.Millisecond) }

// The count of nodes follows the subscriptions, and a publication reaches no other topic.
func TestDeliveryAndTheNodeCountFollowTheSubscriptions(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		var refs []actor.Ref[string]
		var heard []func() int
		for _, n := range nodes {
			ref, count := listener(t, n.System())
			require.NoError(t, news.Subscribe(n.System(), ref))
			refs, heard = append(refs, ref), append(heard, count)
		}
		fan, cheers := listener(t, nodes[1].System())
		require.NoError(t, sport.Subscribe(nodes[1].System(), fan))
		publish := func(subscribed int, want ...int) {
			t.Helper()
			settled()
			count, err := news.Count(context.Background(), nodes[0].System())
			require.NoError(t, err)
			require.Equal(t, subscribed, count.Nodes)
			require.NoError(t, news.Publish(nodes[0].System(), "hello"))
			settled()
			require.Equal(t, want, []int{heard[0](), heard[1](), heard[2]()})
			require.Zero(t, cheers())
		}
		publish(3, 1, 1, 1)
		require.NoError(t, news.Unsubscribe(nodes[0].System(), refs[0]))
		publish(2, 1, 2, 2)
	})
}

// Each group receives a message once, whether its subscribers are on one node or on several.
func TestOneOfEachGroupHearsAMessage(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		everybody, all := listener(t, nodes[2].System())
		require.NoError(t, news.Subscribe(nodes[2].System(), everybody))
		members := map[string][]func() int{}
		var refs []actor.Ref[string]
		for _, m := range []struct {
			group string
			node  int
		}{{"archive", 1}, {"mail", 0}, {"mail", 1}, {"mail", 1}} {
			ref, heard := listener(t, nodes[m.node].System())
			require.NoError(t, news.SubscribeGroup(nodes[m.node].System(), m.group, ref))
			refs, members[m.group] = append(refs, ref), append(members[m.group], heard)
		}
		settled()
		const published = 90
		for i := range published {
			require.NoError(t, news.Publish(nodes[i%3].System(), "hello"))
		}
		settled()
		require.Equal(t, published, all())
		for group, each := range members {
			sum := 0
			for _, heard := range each {
				require.NotZero(t, heard(), "all subscribers of a group share the work")
				sum += heard()
			}
			require.Equal(t, published, sum, group)
		}
		for i, want := range []pubsub.Count{{Subscribers: 1, Nodes: 3}, {Subscribers: 3, Nodes: 3}, {Subscribers: 1, Nodes: 3}} {
			got, err := news.Count(context.Background(), nodes[i].System())
			require.NoError(t, err)
			require.Equal(t, want, got)
			require.Equal(t, 1, countTopics(t, nodes[i].System()))
		}

		before := members["mail"][1]() + members["mail"][2]()
		require.NoError(t, news.UnsubscribeGroup(nodes[1].System(), "archive", refs[0]))
		require.NoError(t, actor.GracefulStop(context.Background(), refs[1]))
		require.NoError(t, news.Unsubscribe(nodes[2].System(), everybody))
		settled()
		require.NoError(t, news.Publish(nodes[0].System(), "hello"))
		settled()
		require.Equal(t, before+1, members["mail"][1]()+members["mail"][2](), "those who are left")
		got, err := news.Count(context.Background(), nodes[0].System())
		require.NoError(t, err)
		require.Equal(t, pubsub.Count{Nodes: 1}, got)
	})
}

// An actor can be subscribed and unsubscribed from any node. It gets each message once.
func TestAnActorSubscribedFromTwoNodesHasOneSubscription(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		ref, heard := listener(t, nodes[0].System())
		far := actor.Narrow[string](nodes[1].System().RefOf(ref.Location()))
		require.NoError(t, news.Subscribe(nodes[0].System(), ref))
		require.NoError(t, news.Subscribe(nodes[1].System(), far))
		settled()
		require.NoError(t, news.Publish(nodes[2].System(), "hello"))
		settled()
		require.Equal(t, 1, heard())
		require.NoError(t, news.Unsubscribe(nodes[1].System(), far))
		settled()
		require.NoError(t, news.Publish(nodes[2].System(), "hello"))
		settled()
		require.Equal(t, 1, heard())
	})
}

func TestTopicsReachAllNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		var probes []*testkit.Probe
		for i, n := range nodes {
			for range i { // no subscriber, then one, then two
				p := testkit.NewProbe(t, n.System())
				require.NoError(t, news.Subscribe(n.System(), testkit.Ref[string](p)))
				probes = append(probes, p)
			}
		}
		settled()
		for i := range 10 {
			require.NoError(t, news.Publish(nodes[0].System(), fmt.Sprint(i)))
		}
		for _, p := range probes {
			for i := range 10 {
				p.Expect(fmt.Sprint(i))
			}
		}
		require.NoError(t, news.Unsubscribe(nodes[2].System(), testkit.Ref[string](probes[2])))
		settled()
		require.NoError(t, news.Publish(nodes[0].System(), "to the others"))
		probes[1].Expect("to the others") // its neighbour has left
		for i, n := range nodes[1:] {
			require.NoError(t, news.Unsubscribe(n.System(), testkit.Ref[string](probes[i])))
		}
		settled()
		lost := testkit.NewEventProbe[actor.DeadLetter](t, nodes[0].System())
		require.NoError(t, news.Publish(nodes[0].System(), "nobody"))
		require.Equal(t, actor.DropNoRecipient, testkit.ExpectAs[actor.DeadLetter](lost).Reason)
	})
}

// Many actors subscribe to many topics as soon as the last node is Up, while some of the other nodes
// don't know that yet.
func TestThousandsOfSubscribersInANewClusterReceiveTheirMessages(t *testing.T) {
	const topics, nodes = 200, 5
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		ctx, heard := context.Background(), new(atomic.Int64)
		topic := func(i int) pubsub.Topic[string] { return pubsub.Topic[string](fmt.Sprint("topic-", i)) }
		var all []*actor.System
		for i := range nodes {
			n := w.Open(fmt.Sprintf("n%d:1", i))
			require.NoError(t, receptionist.Start(n))
			require.NoError(t, n.System().Wait(ctx, n.Up()))
			all = append(all, n.System())
		}
		for _, sys := range all {
			for i := range 2 * topics {
				guest, err := sys.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) { heard.Add(1) }) })
				require.NoError(t, err)
				require.NoError(t, topic(i%topics).Subscribe(sys, actor.Narrow[string](guest)))
			}
		}
		settled()
		for i := range topics {
			require.NoError(t, topic(i).Publish(all[nodes-1], "news"))
		}
		settled()
		require.EqualValues(t, 2*topics*nodes, heard.Load())
	})
}

// With 3000 more topics, a subscription causes less than twice as much network traffic.
func TestTheTrafficOfASubscriptionStaysLowWithThousandsOfTopics(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) {
		topics := 0
		subscribe := func(many int) {
			for range many {
				topics++
				p := testkit.NewProbe(t, nodes[0].System())
				require.NoError(t, pubsub.Topic[string](fmt.Sprintf("topic-%06d", topics)).Subscribe(nodes[0].System(), testkit.Ref[string](p)))
			}
			settled()
		}
		cost := func() uint64 { // in bytes, excluding the nodes' periodic traffic
			least := uint64(math.MaxUint64)
			for range 5 {
				before := nodes[0].Remote().Stats().SentBytes
				subscribe(1)
				least = min(least, nodes[0].Remote().Stats().SentBytes-before)
			}
			return least
		}
		first := cost()
		require.NotZero(t, first)
		subscribe(3000)
		require.Less(t, cost(), 2*first)
	})
}
