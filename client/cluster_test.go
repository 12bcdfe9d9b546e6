package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	services "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const (
	printers = services.ServiceKey[string]("printers")
	news     = pubsub.Topic[string]("news")
	wishes   = pubsub.Topic[string]("wishes")
)

// echo answers with its name and the message.
type echo string

func (e echo) Receive(ctx *actor.Context, msg string) { ctx.Reply(string(e) + ": " + msg) }

// member is a node of the cluster with its gateway.
type member struct {
	*cluster.Cluster
	contact  string
	gateway  *gateway.Gateway
	accounts *sharding.Sharding[string]
	counter  actor.Ref[string]
}

// home is the address of a client in the network.
const home = "home:1"

// inCluster runs f with a cluster of three nodes, all of which have a gateway, and a system
// that is no member.
func inCluster(t *testing.T, f func(t *testing.T, w *clustertest.World, nodes []*member, outside *actor.System)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		outside := newSystem(t, "outside")
		defer func() { require.NoError(t, outside.Stop(context.Background())) }()
		var nodes []*member
		for i := range 3 {
			nodes = append(nodes, startMember(t, w, i))
		}
		w.AwaitUp(time.Minute)
		f(t, w, nodes, outside)
	})
}

func newSystem(t testing.TB, name string) *actor.System {
	log := testkit.Logger(t)
	sys, err := actor.NewSystem(name, actor.Config{Logger: &log})
	require.NoError(t, err)
	return sys
}

func startMember(t *testing.T, w *clustertest.World, i int) *member {
	t.Helper()
	n := &member{Cluster: w.Open(fmt.Sprintf("n%d:1", i)), contact: fmt.Sprintf("n%d:2", i)}
	require.NoError(t, receptionist.Start(n.Cluster))
	accounts, err := sharding.Start(n.Cluster, sharding.Config[string]{Name: "account", New: func(e *sharding.Entity) actor.Receiver[string] { return echo(e.ID()) }})
	require.NoError(t, err)
	counter, err := singleton.Start(n.Cluster, singleton.Config[string]{Name: "counter", New: func() actor.Receiver[string] { return echo("the one") }})
	require.NoError(t, err)
	_, err = actor.SpawnTyped(n.System(), "api", func() actor.Receiver[string] { return echo(n.Self().Addr) })
	require.NoError(t, err)
	n.accounts, n.counter = accounts, counter
	n.gateway, err = gateway.Start(n.System(), gateway.Config{
		Listen: n.contact, Advertise: n.contact, Transport: w.Net.Node(n.contact),
		Allow: []gateway.Target{
			gateway.Actor("/user/api"), gateway.Actor("/user/desk"), gateway.Entities(accounts), gateway.Singleton("counter", counter),
			gateway.Service(printers), gateway.Publish(wishes), gateway.Subscribe(news),
		},
	})
	require.NoError(t, err)
	return n
}

func start(t *testing.T, net *memnet.Network, sys *actor.System, cfg client.Config) *client.Client {
	t.Helper()
	cfg.Transport = net.Node(home)
	c, err := client.Start(sys, cfg)
	require.NoError(t, err)
	return c
}

// join starts a client with one contact point, and waits until it has heard of the others.
func join(t *testing.T, net *memnet.Network, sys *actor.System, contact string) *client.Client {
	t.Helper()
	contacts := testkit.NewEventProbe[client.ContactsChanged](t, sys)
	c := start(t, net, sys, client.Config{Contacts: []string{contact}})
	testkit.Fish(contacts, func(e client.ContactsChanged) bool { return len(e.Contacts) == 3 })
	return c
}

func ask(t *testing.T, ref actor.Ref[string], msg string) string {
	t.Helper()
	answer, err := actor.AskAs[string](context.Background(), ref, msg)
	require.NoError(t, err)
	return answer
}

func TestAClientReachesWhatItMay(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*member, outside *actor.System) {
		c := join(t, w.Net, outside, "n0:2")
		require.Equal(t, "the one: hello", ask(t, client.Singleton[string](c, "counter"), "hello"))
		for i := range 10 { // they live on all nodes
			id := fmt.Sprint(i)
			require.Equal(t, id+": hello", ask(t, client.Entity[string](c, "account", id), "hello"))
		}
		require.Equal(t, "n0:1: hello", ask(t, client.Actor[string](c, "/user/api"), "hello"))

		for i, n := range nodes[1:] {
			ref, err := actor.SpawnTyped(n.System(), "printer", func() actor.Receiver[string] { return echo(fmt.Sprint("printer ", i)) })
			require.NoError(t, err)
			require.NoError(t, printers.Register(n.System(), ref))
		}
		time.Sleep(time.Second)
		printer := client.Service(c, printers)
		require.ElementsMatch(t, []string{"printer 0: a page", "printer 1: a page"}, []string{ask(t, printer, "a page"), ask(t, printer, "a page")})

		require.Equal(t, []string{home}, nodes[0].gateway.Clients())
	})
}

func TestTopicsReachClients(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*member, outside *actor.System) {
		c := join(t, w.Net, outside, "n0:2")
		reader, hears := testkit.NewProbe(t, outside), testkit.NewProbe(t, nodes[2].System())
		require.NoError(t, client.Subscribe(c, news, testkit.Ref[string](reader)))
		require.NoError(t, wishes.Subscribe(nodes[2].System(), testkit.Ref[string](hears)))
		time.Sleep(time.Second)
		require.NoError(t, news.Publish(nodes[1].System(), "rain"))
		reader.Expect("rain")
		client.Topic(c, wishes).Tell("sun")
		hears.Expect("sun")

		w.Net.Cut(home, "n0:2") // the subscription moves to another gateway
		time.Sleep(time.Second)
		require.NoError(t, news.Publish(nodes[1].System(), "snow"))
		reader.Expect("snow")
		require.NoError(t, client.Unsubscribe(c, news, testkit.Ref[string](reader)))
		time.Sleep(time.Second)
		require.NoError(t, news.Publish(nodes[1].System(), "hail"))
		reader.ExpectNoMessage(time.Second)

		_, err := actor.AskAs[string](context.Background(), client.Topic(c, wishes), "an answer")
		require.ErrorContains(t, err, "doesn't answer")
	})
}

// Whatever happens to a client's gateway, the client continues with another one within 3 s.
func TestAClientFailsOverToAnotherGatewayWithinThreeSeconds(t *testing.T) {
	for name, kill := range map[string]func(*memnet.Network, *member){
		"the connection breaks": func(net *memnet.Network, n *member) { net.Cut(home, n.contact) },
		"the line is silent":    func(net *memnet.Network, n *member) { net.Stall(home, n.contact) },
		"the node crashes": func(net *memnet.Network, n *member) { // to the others, this looks like a crash
			for _, other := range []string{home, "n0:1", "n1:1", "n2:1"} {
				net.Stall(other, n.contact)
				net.Cut(other, n.Self().Addr)
			}
		},
		"the node leaves": func(_ *memnet.Network, n *member) { go func() { _ = n.System().Stop(context.Background()) }() },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*member, outside *actor.System) {
				connected := testkit.NewEventProbe[client.Connected](t, outside)
				c := join(t, w.Net, outside, "n2:2")
				connected.Expect(client.Connected{Addr: "n2:2"})
				api := client.Actor[string](c, "/user/api")
				require.Equal(t, "n2:1: hello", ask(t, api, "hello"))

				kill(w.Net, nodes[2])
				began := time.Now()
				next := testkit.ExpectAs[client.Connected](connected)
				require.NotEqual(t, "n2:2", next.Addr)
				require.NotEqual(t, "n2:1: hello", ask(t, api, "hello"))
				require.Less(t, time.Since(began), 3*time.Second)
				for _, n := range nodes {
					w.Net.Heal(home, n.contact)
				}
			})
		})
	}
}
