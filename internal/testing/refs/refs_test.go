package refs_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"sync/atomic"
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
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file tests the guarantees of docs/concepts/delivery.md, for every kind of ref.

// Parcel is a numbered message. The answer reports whether the receiver knows the deadline of the ask.
type Parcel struct {
	actor.Returns[bool]
	N    int
	Load []byte
}

const parcels = pubsub.Topic[Parcel]("parcels")

// refKind is a row of the table in delivery.md.
type refKind struct {
	name string
	// through lists the ref implementations that a message passes through.
	through []string
	// start runs on every node, and returns the ref. Receivers run on the nodes with the role "host".
	start func(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (actor.Ref[Parcel], error)

	local   bool // the receivers are on the sender's node
	spreads bool // there are several receivers, so order holds for each of them
	silent  bool // the ref supports neither asks nor watches
	moves   bool // no message is lost when a host leaves
	zoned   bool // the sender is in another zone
	watch   watching
}

// watching specifies when a watcher of a ref receives Terminated.
type watching int

const (
	whenItStops watching = iota
	atOnce               // the ref is not an actor
	never                // the ref is a proxy, which stops with its system
)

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

// publisher wraps a topic in a ref.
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

func entityByID(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (none actor.Ref[Parcel], _ error) {
	cfg := sharding.Config[Parcel]{Name: "receiver", Role: "host", Shards: 1, BufferMax: 100}
	cfg.New = func(*sharding.Entity) actor.Receiver[Parcel] { return receiver() }
	s, err := sharding.Start(n.Cluster(), cfg)
	if err != nil {
		return none, err
	}
	return s.ByID(func(Parcel) string { return "1" }), nil
}

func daemonWorker(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (none actor.Ref[Parcel], _ error) {
	cfg := sharding.DaemonConfig[Parcel]{Name: "receiver", Role: "host", Count: 1}
	cfg.New = func(sharding.Worker) actor.Receiver[Parcel] { return receiver() }
	d, err := sharding.StartDaemon(n.Cluster(), cfg)
	if err != nil {
		return none, err
	}
	return d.Ref(0), nil
}

func selectFirstReceiver(n *troupe.Node, _ actor.Ref[Parcel]) (none actor.Ref[Parcel], _ error) {
	selection, err := n.System().Select("troupe://" + n.System().Name() + "@a:2551/user/rec*")
	if err != nil {
		return none, err
	}
	return actor.Narrow[Parcel](selection.PID()), nil
}

func zoneSingleton(n *troupe.Node, receiver func() actor.Receiver[Parcel]) (actor.Ref[Parcel], error) {
	if !n.HasRole("host") {
		return singleton.Proxy[Parcel](n.Cluster(), singleton.ProxyConfig{Zone: "hosts", Name: "receiver", Role: "host"})
	}
	return singleton.Start(n.Cluster(), singleton.Config[Parcel]{Name: "receiver", Role: "host", New: receiver})
}

// acrossZones lists the ref implementations that a message to another zone passes through. The relay is used only when
// a link is broken, as in zone_test.go.
func acrossZones(first string) []string {
	return []string{first, "crossing.channel", "crossing.relay", "crossing.gate"}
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
		{name: "entity", through: []string{"host.entityRef", "host.inbox"}, moves: true, watch: atOnce, start: entityOf("")},
		{name: "entity of another zone", through: acrossZones("sharding.crossZoneRef"), zoned: true, moves: true, watch: atOnce, start: entityOf("hosts")},
		{name: "entity by id", through: []string{"sharding.extractor"}, moves: true, watch: atOnce, start: entityByID},
		{name: "daemon's worker", through: []string{"sharding.workerRef"}, moves: true, watch: atOnce, start: daemonWorker},
		{name: "selection", through: []string{"actor.selectionRef"}, watch: atOnce, start: onHosts(selectFirstReceiver)},
		{name: "singleton of another zone", through: acrossZones("singleton.zoneProxy"), zoned: true, moves: true, watch: atOnce, start: zoneSingleton},
		{name: "singleton", through: []string{"singleton.front"}, moves: true, watch: never, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
			return singleton.Start(n.Cluster(), singleton.Config[Parcel]{Name: "receiver", Role: "host", BufferMax: 50, New: r})
		}},
		{name: "pool", through: []string{"router.routingRef"}, local: true, spreads: true, start: func(n *troupe.Node, r newReceiver) (actor.Ref[Parcel], error) {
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
		{name: "topic", through: []string{"actor.handlerAdapter"}, silent: true, start: topicOf(parcels.Subscribe)},
		{name: "topic group", silent: true, start: topicOf(func(sys *actor.System, own actor.Ref[Parcel]) error {
			return parcels.SubscribeGroup(sys, "group", own)
		})},
	}
}

// depot is a fixture with a front node and two hosts. Its buffers are so small that a few messages fill
// them.
type depot struct {
	refKind
	network
	connections         int
	adjust              []func(*remote.Config)
	front, host, sender process
	senderIsClient      bool
	nodes               map[string]process // by address
	to                  actor.Ref[Parcel]
	systems             []*actor.System
	clusters            []*cluster.Cluster
	noise               []byte

	sent                      int
	handled, last, terminated atomic.Int64
	reached                   atomic.Bool
	call                      callRecord
}

const (
	maxDepotFrame = 16 << 10
	maxDepotLarge = 128 << 10
)

// The numbers of parcels that are not counted.
const (
	probeParcel = 0
	stopParcel  = -1
	// The receiver panics, reports what the parcel carries, or starts work that never ends by itself.
	panicParcel = -2
	carryParcel = -3
	workParcel  = -4
)

// parcelReceiver checks the order of its messages.
type parcelReceiver struct {
	*depot
	last *atomic.Int64
}

func (r parcelReceiver) Receive(ctx *actor.Context, m Parcel) {
	switch m.N {
	case probeParcel:
		r.reached.Store(true)
		return
	case stopParcel:
		ctx.Stop(ctx.Self())
		return
	case panicParcel, carryParcel, workParcel:
		r.call.receive(ctx, m)
		return
	}
	if last := r.last.Swap(int64(m.N)); int64(m.N) <= last {
		r.Failf("message %d is handled after message %d", m.N, last)
	}
	r.handled.Add(1)
	if deadline, asked := ctx.Deadline(); asked {
		actor.Reply(ctx, m, deadline.Sub(ctx.Now()) <= ctx.System().Config().AskTimeout+time.Second)
	}
}

func (d *depot) newReceiver() actor.Receiver[Parcel] {
	if d.spreads {
		return parcelReceiver{d, new(atomic.Int64)}
	}
	return parcelReceiver{d, &d.last}
}

// node starts a member, and waits until the member is Up.
func (d *depot) node(name, role string) process {
	seeds := []string{"f:2551"}
	if d.zoned && role == "host" {
		seeds = []string{"a:2551"}
	}
	adjust := func(cfg *cluster.Config) {
		cfg.Roles, cfg.Seeds, cfg.JoinLater = []string{role}, seeds, true
		if d.zoned {
			cfg.Zone, cfg.OtherZones = role+"s", map[string][]string{"front": {"a:2551"}, "host": {"f:2551"}}[role]
		}
		r := &cfg.Remote
		r.Connections, r.BufferMax, r.Access.Spawn = d.connections, d.connections*4*maxDepotFrame, []remote.Class{remote.Member}
		r.FrameMax, r.LargeMax = maxDepotFrame, maxDepotLarge
		r.Access.Select = []remote.Class{remote.Member}
		for _, f := range d.adjust {
			f(r)
		}
	}
	var opened *cluster.Cluster
	p := d.member(name, adjust, func(cl *cluster.Cluster) error {
		opened, d.systems, d.clusters = cl, append(d.systems, cl.System()), append(d.clusters, cl)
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
	})
	d.nodes[name+":2551"] = p
	d.await(name+" is up", func() bool { return opened != nil && opened.Up().IsOpen() })
	return p
}

func newDepot(net network, kind refKind, connections int, adjust ...func(*remote.Config)) *depot {
	d := &depot{refKind: kind, network: net, connections: connections, adjust: adjust, nodes: map[string]process{}, noise: make([]byte, 2*maxDepotLarge)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(d.noise)
	d.front, d.host = d.node("f", "front"), d.node("a", "host")
	d.sender = d.front
	d.reach() // so that an entity starts on the first host
	d.node("b", "host")
	if d.zoned { // otherwise the sender has no route into the zone once the first host leaves
		d.await("the front knows both hosts", func() bool {
			hosts, _ := d.clusters[0].State().InZone("hosts")
			return len(hosts.Members()) == 2 && hosts.Members()[1].Status.IsUp()
		})
	}
	return d
}

// reach sends unnumbered messages until a receiver has handled one.
func (d *depot) reach() {
	d.reached.Store(false)
	for tries := 0; !d.reached.Load(); tries++ {
		require.Less(d.T(), tries, 300, "no receiver is reached")
		d.sender.Do(func() { d.to.Tell(Parcel{N: probeParcel}) })
		d.Run(100 * time.Millisecond)
	}
}

// useClient makes a client the sender, through a gateway on the front node.
func (d *depot) useClient() {
	d.front.Do(func() {
		target := gateway.Singleton("receiver", d.to) // this kind of target can forward to any ref
		if d.silent {
			target = gateway.Publish(parcels)
		}
		cfg := gateway.Config{Listen: "f:2560", Transport: d.front.Transport(), Allow: []gateway.Target{target}, Metadata: []string{"tenant"}}
		_, err := gateway.Start(d.front.System(), cfg)
		require.NoError(d.T(), err)
	})
	d.sender, d.senderIsClient, d.watch = d.outsider("client"), true, atOnce
	d.sender.Do(func() {
		sys := d.sender.System()
		d.systems = append(d.systems, sys)
		require.NoError(d.T(), codec.Register[Parcel](sys.Registry(), "test.Parcel.v1"))
		c, err := client.Start(sys, client.Config{Contacts: []string{"f:2560"}, Transport: d.sender.Transport(), BufferMax: 256 << 10})
		require.NoError(d.T(), err)
		d.to = client.Singleton[Parcel](c, "receiver")
		if d.silent {
			d.to = client.Topic(c, parcels)
		}
	})
	d.reach()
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
				d.to.Tell(d.next(3 * maxDepotFrame))
			} else {
				d.to.Tell(d.next(size))
			}
		}
	})
}

func (d *depot) awaitAll(why string) {
	d.await(why, func() bool { return d.handled.Load() == int64(d.sent) })
}

func (d *depot) dropped(reason actor.DropReason) (n uint64) {
	for _, sys := range d.systems {
		n += sys.Dropped(reason)
	}
	return n
}

// parcelWatcher counts the Terminated messages for the depot's ref.
type parcelWatcher struct{ *depot }

func (w parcelWatcher) Receive(ctx *actor.Context) {
	switch ctx.Message().(type) {
	case actor.Terminated:
		w.terminated.Add(1)
	case actor.PID:
		ctx.Watch(w.to.PID())
	}
}

func (d *depot) keepsPromises() {
	if !d.silent {
		d.sender.Do(func() {
			watcher, err := d.sender.System().Spawn("watcher", func() actor.Actor { return parcelWatcher{d} })
			require.NoError(d.T(), err)
			watcher.Tell(d.to.PID())
		})
	}
	d.send(400, 3000)
	d.awaitAll("a burst of all sizes is handled")

	for i := 0; i < 10 && !d.silent; i++ {
		d.sender.Do(func() {
			d.to.Tell(d.next(i % 2 * 3 * maxDepotFrame))
			if limited, err := actor.Ask(context.Background(), d.to, d.next(0)); err != nil || !limited {
				d.Failf("an ask after a tell: the receiver knows its deadline: %v; error: %v", limited, err)
			}
		})
	}
	d.awaitAll("tells and asks are handled")

	if !d.local {
		d.sender.Do(func() { d.to.Tell(Parcel{Load: d.noise}) })
		d.await("a message that is too large is counted", func() bool { return d.dropped(actor.DropTooLarge) == 1 })
	}
	if d.moves {
		d.leaveUnderLoad()
	}
	if !d.silent {
		d.watchEndsOnce()
	}
}

func (d *depot) leaveUnderLoad() {
	host := d.host.System()
	d.host.Do(func() { host.BeginStop("the test") })
	for after := 0; after < 3; d.Run(100 * time.Millisecond) {
		d.send(75, 1000)
		if host.Stopped().IsOpen() {
			after++
		}
	}
	d.awaitAll("the messages during a leave are handled")
}

// watchEndsOnce checks that the watcher receives exactly one Terminated, unless the ref never
// terminates. If the ref is an actor, it first sends a last burst of messages and stops the actor.
func (d *depot) watchEndsOnce() {
	if d.watch != atOnce {
		require.Zero(d.T(), d.terminated.Load(), "the ref still works")
	}
	if d.watch == never {
		return
	}
	if d.watch == whenItStops {
		d.send(50, 3000)
		d.sender.Do(func() {
			if d.to.PID().IsLocal() {
				d.to.PID().Tell(actor.PoisonPill{})
			} else { // a member may not stop the actors of another member
				d.to.Tell(Parcel{N: stopParcel})
			}
		})
	}
	d.await("the watcher is notified", func() bool { return d.terminated.Load() > 0 })
	d.awaitAll("the messages before the stop are handled")
	d.Run(time.Second)
	require.EqualValues(d.T(), 1, d.terminated.Load())
}

// forEachRef runs a subtest for each kind of ref, from a member and from a client. Under -short,
// it takes only the first kinds.
func forEachRef(t *testing.T, test func(t *testing.T, kind refKind, connections int, client bool)) {
	kinds := refKinds()
	for _, kind := range kinds[:short.Count(len(kinds))] {
		t.Run(kind.name, func(t *testing.T) { test(t, kind, 4, false) })
		t.Run(kind.name+" from a client", func(t *testing.T) { test(t, kind, 1, true) })
	}
}

func TestEveryRefKeepsThePromises(t *testing.T) {
	forEachRef(t, func(t *testing.T, kind refKind, connections int, client bool) {
		simtest.Run(t, 1, func(w *simtest.World) {
			swarm := simtest.Swarm{LatencyBase: 500 * time.Microsecond, LatencyTail: 200 * time.Microsecond}.WithOverload(w.Rand("overload"))
			swarm.Rate = cmp.Or(swarm.Rate, 12_500_000)
			swarm.MemoryLimit = max(swarm.MemoryLimit, 64<<20) // a smaller limit rightly refuses the suite's bursts
			w.SetSwarm(swarm)
			d := newDepot(simulated{w}, kind, cmp.Or(swarm.Connections, connections))
			if client {
				d.useClient()
			}
			if swarm.Burst > 0 {
				w.Burst(d.front.(*simtest.Node), time.Second)
				w.Burst(d.host.(*simtest.Node), time.Second)
				w.Run(3 * time.Second)
			}
			d.keepsPromises()
		})
	})
}

var overTCP = flag.Bool("refs.tcp", false, "also check the promises of refs over real connections")

func TestEveryRefKeepsThePromisesOverTCP(t *testing.T) {
	if !*overTCP {
		t.Skip("run it with -refs.tcp")
	}
	forEachRef(t, func(t *testing.T, kind refKind, connections int, client bool) {
		d := newDepot(&loopback{t: t}, kind, connections)
		if client {
			d.useClient()
		}
		d.keepsPromises()
	})
}
