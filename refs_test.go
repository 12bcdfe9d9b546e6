package troupe_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file has the promises of docs/concepts/delivery.md, for every kind of ref.

// Parcel is a numbered message. The answer says whether the receiver knows the deadline of the ask.
type Parcel struct {
	actor.Returns[bool]
	N    int
	Load []byte
}

const parcels = pubsub.Topic[Parcel]("parcels")

// refKind is a row of the table in delivery.md.
type refKind struct {
	name string
	// start runs on every node, and returns the ref. Receivers run on the nodes with the role "host".
	start func(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (actor.Ref[Parcel], error)

	local   bool // the receivers are on the sender's node
	spreads bool // there are several receivers, so order holds for each of them
	silent  bool // it takes no asks
	moves   bool // no message is lost when a host leaves
	zoned   bool // the sender is in another zone
}

type refStarter = func(*troupe.Node, func() actor.Receiver[Parcel]) (actor.Ref[Parcel], error)

// onHosts starts a receiver at /user/receiver on every host, and then runs ref.
func onHosts(ref func(n *troupe.Node, own actor.Ref[Parcel]) (actor.Ref[Parcel], error)) refStarter {
	return func(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (own actor.Ref[Parcel], err error) {
		if n.HasRole("host") {
			if own, err = actor.SpawnTyped(n.System(), "receiver", receiver); err != nil {
				return own, err
			}
		}
		return ref(n, own)
	}
}

func firstReceiver(n *troupe.Node) actor.Ref[Parcel] {
	return actor.Narrow[Parcel](n.System().RefAt("a:2551", "/user/receiver"))
}

// publisher makes a ref of a topic.
type publisher struct{ sys *actor.System }

func (p publisher) Deliver(msg any, _ actor.PID) error { return parcels.Publish(p.sys, msg.(Parcel)) }

func topicOf(subscribe func(*actor.System, actor.Ref[Parcel]) error) refStarter {
	return onHosts(func(n *troupe.Node, own actor.Ref[Parcel]) (ref actor.Ref[Parcel], err error) {
		if n.System().Addr() == "a:2551" {
			err = subscribe(n.System(), own)
		}
		return actor.Narrow[Parcel](n.System().NewRef("/parcels", publisher{n.System()})), err
	})
}

func entityOf(zone string) refStarter {
	return func(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (none actor.Ref[Parcel], _ error) {
		cfg := sharding.Config[Parcel]{Name: "receiver", Role: "host", Shards: 1}
		cfg.New = func(*sharding.Entity) actor.Receiver[Parcel] { return receiver() }
		if zone == "" { // the node at which messages enter a zone needs its buffer
			cfg.BufferMax = 100
		}
		s, err := sharding.Start(n.Cluster(), cfg)
		if err != nil {
			return none, err
		} else if zone != "" {
			return s.RefIn(zone, "1"), nil
		}
		return s.Ref("1"), nil
	}
}

func refKinds() []refKind {
	type newReceiver = func() actor.Receiver[Parcel]
	return []refKind{
		{name: "local actor", local: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			return actor.SpawnTyped(n.System(), "receiver", r)
		}},
		{name: "remote actor", start: onHosts(func(n *troupe.Node, _ actor.Ref[Parcel]) (actor.Ref[Parcel], error) {
			return firstReceiver(n), nil
		})},
		{name: "entity", moves: true, start: entityOf("")},
		{name: "entity of another zone", zoned: true, start: entityOf("hosts")},
		{name: "singleton", moves: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			return singleton.Start(n.Cluster(), singleton.Config[Parcel]{Name: "receiver", Role: "host", BufferMax: 50, New: r})
		}},
		{name: "pool", local: true, spreads: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			return router.PoolTyped(n.System(), "pool", 2, r, router.RoundRobin{})
		}},
		{name: "group", start: onHosts(func(n *troupe.Node, _ actor.Ref[Parcel]) (actor.Ref[Parcel], error) {
			return router.GroupTyped[Parcel](n.System(), "group", router.RefsOf(firstReceiver(n)), router.RoundRobin{})
		})},
		{name: "cluster group", spreads: true, start: onHosts(func(n *troupe.Node, _ actor.Ref[Parcel]) (actor.Ref[Parcel], error) {
			cfg := clusterrouter.GroupConfig{Cluster: n.Cluster(), Paths: []string{"/user/receiver"}, Roles: []string{"host"}}
			return clusterrouter.GroupTyped[Parcel](n.System(), "group", cfg, router.RoundRobin{})
		})},
		{name: "cluster pool", spreads: true, moves: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			if n.HasRole("host") {
				return actor.Ref[Parcel]{}, n.Cluster().Remote().Offer("receiver", func(any) (func() actor.Actor, error) {
					return func() actor.Actor { return actor.Typed(r()) }, nil
				})
			}
			cfg := clusterrouter.PoolConfig{Cluster: n.Cluster(), Kind: "receiver", Roles: []string{"host"}}
			return clusterrouter.PoolTyped[Parcel](n.System(), "pool", cfg, router.RoundRobin{})
		}},
		{name: "workers", spreads: true, moves: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			return troupe.Workers(n, "workers", "host", r)
		}},
		{name: "topic", silent: true, start: topicOf(parcels.Subscribe)},
		{name: "topic group", silent: true, start: topicOf(func(sys *actor.System, own actor.Ref[Parcel]) error {
			return parcels.SubscribeGroup(sys, "group", own)
		})},
	}
}

// depot is a front node and two hosts on a link of 100 Mbit/s, with buffers that a few messages fill.
type depot struct {
	refKind
	w           *simtest.World
	connections int
	front, host *simtest.Node
	sender      *simtest.Node
	to          actor.Ref[Parcel]
	systems     []*actor.System
	noise       []byte

	sent, handled, last int
}

const (
	depotFrameMax = 16 << 10
	depotLargeMax = 128 << 10
)

// parcelReceiver checks the order of its messages.
type parcelReceiver struct {
	*depot
	last *int
}

func (r parcelReceiver) Receive(ctx *actor.Context, m Parcel) {
	if m.N <= *r.last {
		r.w.Failf("message %d is handled after message %d", m.N, *r.last)
	}
	*r.last, r.handled = m.N, r.handled+1
	if deadline, asked := ctx.Deadline(); asked {
		actor.Reply(ctx, m, deadline.Sub(ctx.Now()) <= ctx.System().Config().AskTimeout+time.Second)
	}
}

func (d *depot) newReceiver() actor.Receiver[Parcel] {
	if d.spreads {
		return parcelReceiver{d, new(int)}
	}
	return parcelReceiver{d, &d.last}
}

func (d *depot) node(name, role string) *simtest.Node {
	seeds := []string{"f:2551"}
	if d.zoned && role == "host" {
		seeds = []string{"a:2551"}
	}
	return d.w.Node(name, simtest.Clustered{
		Roles: []string{role},
		Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
			cfg.Seeds, cfg.JoinLater = seeds, true
			if d.zoned {
				cfg.Zone, cfg.OtherZones = role+"s", map[string][]string{"front": {"a:2551"}, "host": {"f:2551"}}[role]
			}
			r := &cfg.Remote
			r.Connections, r.BufferMax, r.Access.Spawn = d.connections, d.connections*4*depotFrameMax, []remote.Class{remote.Member}
			r.FrameMax, r.LargeMax = depotFrameMax, depotLargeMax
		},
		Open: func(_ *simtest.Node, cl *cluster.Cluster) error {
			d.systems = append(d.systems, cl.System())
			_, err := troupe.Attach(cl, troupe.Backend{}, troupe.Settings{}, func(n *troupe.Node) error {
				if err := n.Register(troupe.Named[Parcel]("test.Parcel.v1")); err != nil {
					return err
				}
				ref, err := d.start(n, d.newReceiver)
				if role == "front" {
					d.to = ref
				}
				return err
			})
			return errors.Join(err, cl.JoinSeeds(seeds...))
		},
	})
}

func newDepot(w *simtest.World, kind refKind, connections int) *depot {
	d := &depot{refKind: kind, w: w, connections: connections, noise: make([]byte, 2*depotLargeMax)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(d.noise)
	w.SetSwarm(simtest.Swarm{LatencyBase: 500 * time.Microsecond, LatencyTail: 200 * time.Microsecond, Rate: 12_500_000})
	d.front, d.host = d.node("f", "front"), d.node("a", "host")
	d.sender = d.front
	w.Run(5 * time.Second)
	d.send(1, 0) // an entity starts on the first host
	d.awaitAll("the first message is handled")
	d.node("b", "host")
	w.Run(8 * time.Second)
	return d
}

// useClient makes a client the sender, through a gateway on the front node.
func (d *depot) useClient() {
	d.front.Do(func() {
		target := gateway.Singleton("receiver", d.to) // passes messages to any ref
		if d.silent {
			target = gateway.Publish(parcels)
		}
		cfg := gateway.Config{Listen: "f:2560", Transport: d.front.Transport(), Allow: []gateway.Target{target}}
		_, err := gateway.Start(d.front.System(), cfg)
		require.NoError(d.w.T(), err)
	})
	d.sender = d.w.Node("client", simtest.Boot(func(n *simtest.Node) error {
		d.systems = append(d.systems, n.System())
		c, err := client.Start(n.System(), client.Config{Contacts: []string{"f:2560"}, Transport: n.Transport(), BufferMax: 256 << 10})
		if err != nil {
			return err
		}
		if d.to = client.Singleton[Parcel](c, "receiver"); d.silent {
			d.to = client.Topic(c, parcels)
		}
		return codec.Register[Parcel](n.System().Registry(), "test.Parcel.v1")
	}))
	d.w.Run(time.Second)
}

func (d *depot) next(size int) Parcel {
	d.sent++
	return Parcel{N: d.sent, Load: d.noise[:size]}
}

// send tells messages in a loop. Every 25th is larger than a frame.
func (d *depot) send(count, size int) {
	d.sender.Do(func() {
		for i := range count {
			if i%25 == 24 {
				d.to.Tell(d.next(3 * depotFrameMax))
			} else {
				d.to.Tell(d.next(size))
			}
		}
	})
}

func (d *depot) awaitAll(why string) {
	d.w.Until(why, 30*time.Second, simtest.That(func() bool { return d.handled == d.sent }))
}

func (d *depot) dropped(reason actor.DropReason) (n uint64) {
	for _, sys := range d.systems {
		n += sys.Dropped(reason)
	}
	return n
}

func (d *depot) keepsPromises() {
	d.send(400, 3000)
	d.awaitAll("a burst of all sizes is handled")

	for i := 0; i < 10 && !d.silent; i++ {
		d.sender.Do(func() {
			d.to.Tell(d.next(i % 2 * 3 * depotFrameMax))
			if limited, err := actor.Ask(context.Background(), d.to, d.next(0)); err != nil || !limited {
				d.w.Failf("an ask after a tell: the receiver knows its deadline: %v; error: %v", limited, err)
			}
		})
	}
	d.awaitAll("tells and asks are handled")

	if !d.local {
		d.sender.Do(func() { d.to.Tell(Parcel{Load: d.noise}) })
		d.w.Until("a message that is too large is counted", time.Second, simtest.That(func() bool { return d.dropped(actor.DropTooLarge) == 1 }))
	}

	if d.moves {
		host := d.host.System()
		d.host.Go(func() { _ = host.Stop(context.Background()) })
		for after := 0; after < 3; d.w.Run(100 * time.Millisecond) {
			if d.send(75, 1000); host.Stopped().IsOpen() {
				after++
			}
		}
		d.awaitAll("the messages during a leave are handled")
	}
}

func TestEveryRefKeepsThePromises(t *testing.T) {
	for _, kind := range refKinds() {
		for _, c := range []struct {
			connections int
			client      bool
		}{{4, false}, {1, true}} {
			t.Run(fmt.Sprintf("%s, %d connections, client %v", kind.name, c.connections, c.client), func(t *testing.T) {
				simtest.Run(t, 1, func(w *simtest.World) {
					d := newDepot(w, kind, c.connections)
					if c.client {
						d.useClient()
					}
					d.keepsPromises()
				})
			})
		}
	}
}
