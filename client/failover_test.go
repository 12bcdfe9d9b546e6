package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

// site is a cluster whose nodes the test starts itself, and a system outside it. The node "a" listens
// at "a:1", and its gateway at "a:2".
type site struct {
	*clustertest.World
	t         *testing.T
	outside   *actor.System
	connected *testkit.Probe
	// gateway is the configuration of the gateways that are started from now on.
	gateway gateway.Config
}

func atSite(t *testing.T, f func(t *testing.T, s *site)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		s := &site{World: w, t: t, outside: newSystem(t, "outside")}
		defer func() { require.NoError(t, s.outside.Stop(context.Background())) }()
		s.connected = testkit.NewEventProbe[client.Connected](t, s.outside)
		s.gateway.Allow = []gateway.Target{gateway.Actor("/user/api")}
		f(t, s)
	})
}

// locator answers "ref" with its own ref, and every other message with the name of its node.
type locator string

func (l locator) Receive(ctx *actor.Context, msg string) {
	if msg == "ref" {
		ctx.Reply(ctx.Self())
	} else {
		ctx.Reply(string(l))
	}
}

// serve starts the actor /user/api, which also offers the service printers, and a gateway.
func (s *site) serve(sys *actor.System, name string) {
	api, err := actor.SpawnTyped(sys, "api", func() actor.Receiver[string] { return locator(name) })
	require.NoError(s.t, err)
	require.NoError(s.t, printers.Register(sys, api))
	cfg := s.gateway
	cfg.Listen, cfg.Advertise, cfg.Transport = name+":2", name+":2", s.Net.Node(name+":2")
	_, err = gateway.Start(sys, cfg)
	require.NoError(s.t, err)
}

// open starts a node with a gateway, and doesn't wait for it to join.
func (s *site) open(name string, change ...func(*clustertest.Config)) *cluster.Cluster {
	n := s.Open(name+":1", change...)
	require.NoError(s.t, receptionist.Start(n))
	s.serve(n.System(), name)
	return n
}

// form starts nodes, and waits until they are a cluster whose gateways know each other.
func (s *site) form(names ...string) (nodes []*cluster.Cluster) {
	for _, name := range names {
		nodes = append(nodes, s.open(name))
	}
	s.AwaitUp(time.Minute, nodes...)
	time.Sleep(5 * time.Second)
	return nodes
}

func (s *site) connect(contacts ...string) *client.Client {
	return start(s.t, s.Net, s.outside, client.Config{Contacts: contacts})
}

// servedBy returns the name of the node whose gateway serves c.
func (s *site) servedBy(c *client.Client) string {
	s.t.Helper()
	return ask(s.t, client.Actor[string](c, "/user/api"), "where")
}

func cannotJoin(cfg *clustertest.Config) { cfg.Seeds = []string{"nowhere:1"} }

func neverDowns(cfg *clustertest.Config) { cfg.Downing = downing.Off{} }

func TestAGatewayRefusesClientsUntilItsNodeHasJoined(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.Seeds = []string{"a:1"}
		s.open("b")
		c := s.connect("b:2")
		_, err := actor.AskAs[string](context.Background(), client.Actor[string](c, "/user/api"), "where")
		require.ErrorContains(t, err, "gateway.Config.AcceptBeforeJoin")
		s.form("a")
		require.Equal(t, "b", s.servedBy(c))
	})
}

func TestAcceptBeforeJoinKeepsClientsOnANodeThatCannotJoin(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.gateway.AcceptBeforeJoin = true
		s.open("a", cannotJoin)
		c := s.connect("a:2")
		s.connected.Expect(client.Connected{Addr: "a:2"})
		s.connected.ExpectNoMessage(time.Minute)
		require.Equal(t, "a", s.servedBy(c))
	})
}

// A system without a cluster accepts clients, so a gateway that starts early already has some when
// its node begins to join.
func TestAGatewayRedirectsItsClientsWhenItsNodeIsNoMember(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		var c *client.Client
		s.Open("b:1", cannotJoin, func(cfg *clustertest.Config) {
			cfg.Prepare = func(sys *actor.System) {
				s.serve(sys, "b")
				c = s.connect("a:2", "b:2")
				require.Equal(t, "b", s.servedBy(c))
			}
		})
		s.Seeds = []string{"a:1"}
		s.form("a")
		require.Equal(t, "a", s.servedBy(c))
	})
}

// The client's only configured gateway is the one that it loses.
func TestAClientFailsOverWhenItsNodeLosesAPartition(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		nodes := s.form("a", "b", "c")
		c := s.connect("c:2")
		s.connected.Expect(client.Connected{Addr: "c:2"})
		s.Cut(nodes[2])
		s.Until("c is no member", time.Minute, nodes[2].Ended().IsOpen)
		require.NotEqual(t, "c:2", testkit.ExpectAs[client.Connected](s.connected).Addr)
		require.NotEqual(t, "c", s.servedBy(c))
	})
}

func TestANodeThatCannotJoinDoesNotEraseTheOtherGateways(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.gateway.AcceptBeforeJoin = true
		s.form("a", "c")
		contacts := testkit.NewEventProbe[client.ContactsChanged](t, s.outside)
		s.open("b", cannotJoin)
		s.Net.Cut(home, "b:2")
		s.Net.Cut(home, "a:2")
		s.connect("b:2", "c:2")
		contacts.Expect(client.ContactsChanged{Contacts: []string{"a:2", "b:2", "c:2"}})
		s.connected.Expect(client.Connected{Addr: "c:2"})

		s.Net.Heal(home, "b:2")
		s.Net.Cut(home, "c:2")
		s.connected.Expect(client.Connected{Addr: "b:2"})
		contacts.ExpectNoMessage(time.Minute)
	})
}

func TestAClientDialsUnreachableGatewaysLast(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.Configure = neverDowns
		nodes := s.form("a", "b", "c", "d")
		others := []string{"b:2", "c:2", "d:2"}
		for _, contact := range others {
			s.Net.Cut(home, contact) // so that all clients begin with a
		}
		var clients []*client.Client
		for range 8 {
			// Each client has its own system, from which it derives the order of its attempts.
			sys := newSystem(t, "outside")
			defer func() { require.NoError(t, sys.Stop(context.Background())) }()
			clients = append(clients, start(t, s.Net, sys, client.Config{Contacts: []string{"a:2", "c:2"}}))
		}
		s.Cut(nodes[2], nodes[3])
		defer s.Heal(nodes[2], nodes[3])
		time.Sleep(20 * time.Second)

		for _, contact := range others {
			s.Net.Heal(home, contact)
		}
		s.Net.Cut(home, "a:2")
		time.Sleep(time.Second)
		for _, c := range clients {
			require.Equal(t, "b", s.servedBy(c))
		}
	})
}

func TestARefWorksWhileItsNodeIsUnreachable(t *testing.T) {
	for name, allow := range map[string][]gateway.Target{
		"allowed as an actor":   {gateway.Service(printers), gateway.Actor("/user/api")},
		"allowed as a provider": {gateway.Service(printers)},
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(t *testing.T, s *site) {
				s.Configure, s.gateway.Allow = neverDowns, allow
				nodes := s.form("a", "b")
				c := s.connect("a:2")
				var onB actor.Ref[string]
				for range nodes {
					found, err := actor.AskAs[actor.PID](context.Background(), client.Service(c, printers), "ref")
					require.NoError(t, err)
					if ask(t, actor.Narrow[string](found), "where") == "b" {
						onB = actor.Narrow[string](found)
					}
				}
				s.Stall(nodes[1])
				s.Until("b is unreachable", time.Minute, func() bool { return len(nodes[0].State().Unreachable()) > 0 })
				synctest.Wait()
				time.AfterFunc(time.Second, func() { s.Net.Heal("a:1", "b:1") })
				require.Equal(t, "b", ask(t, onB, "where"))
			})
		})
	}
}

// Gateways announce only those of their own zone, and a fault in another zone must not change that.
func TestUnreachableGatewaysOfOtherZonesAreNotAnnounced(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		open := func(name, zone, seed string) *cluster.Cluster {
			return s.open(name, neverDowns, func(cfg *clustertest.Config) {
				cfg.Zone, cfg.OtherZones, cfg.Seeds = zone, []string{"a:1", "b:1"}, []string{seed}
			})
		}
		s.AwaitUp(time.Minute, open("a", "east", "a:1"))
		s.AwaitUp(time.Minute, open("b", "west", "b:1"), open("c", "west", "b:1"))
		time.Sleep(10 * time.Second)
		contacts := testkit.NewEventProbe[client.ContactsChanged](t, s.outside)
		s.connect("a:2")
		s.Net.Cut("b:1", "c:1")
		defer s.Net.Heal("b:1", "c:1")
		contacts.ExpectNoMessage(30 * time.Second)
	})
}

func TestAFullGatewayNamesTheOthers(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.gateway.ClientsMax = 1
		s.form("a", "b")
		require.Equal(t, "a", s.servedBy(s.connect("a:2")))
		require.Equal(t, "b", s.servedBy(s.connect("a:2")))
	})
}
