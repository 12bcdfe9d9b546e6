package scenarios_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	services "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// greeting is a message to a singleton or an entity.
type greeting struct{ From string }

// continents is a fixture with three distant zones of three nodes each. Each zone runs a singleton and
// sharded entities.
type continents struct {
	w     *simtest.World
	names []string
	zones map[string][]*simtest.Node
	live  *simtest.Instances // ids begin with the name of the zone
	heard map[string]int     // greetings by receiver and sender's zone
	refs  map[*simtest.Node]*greeters
	data  *shared
	desks map[*simtest.Node]services.Listing[greeting] // what each node knows of a service
}

const (
	desk = services.ServiceKey[greeting]("desk")
	news = pubsub.Topic[greeting]("news")
)

// greeters are the refs of one process.
type greeters struct {
	own, abroad []actor.Ref[greeting]
}

func newContinents(w *simtest.World, strict bool) *continents {
	c := &continents{w: w, names: []string{"ap", "eu", "us"}, zones: map[string][]*simtest.Node{}, heard: map[string]int{}, refs: map[*simtest.Node]*greeters{}, data: sharedIn(w), desks: map[*simtest.Node]services.Listing[greeting]{}}
	c.data.zone, c.data.clients = map[*simtest.Node]string{}, 1
	c.live = simtest.NewInstances(w, "greeter", w.Members())
	c.live.Strict = strict
	for _, zone := range c.names {
		program := simtest.Clustered{Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
			cfg.Zone = zone
			for _, other := range c.names {
				if other != zone {
					cfg.OtherZones = append(cfg.OtherZones, other+"1:2551")
				}
			}
		}}
		program.Open = func(n *simtest.Node, cl *cluster.Cluster) error { return c.open(zone, n, cl) }
		for i := range 3 {
			program.Seeds = append(program.Seeds, fmt.Sprint(zone, i+1))
		}
		for _, name := range program.Seeds {
			n := w.Node(name, program)
			c.zones[zone], c.data.nodes, c.data.zone[n] = append(c.zones[zone], n), append(c.data.nodes, n), zone+" "
		}
	}
	for i, from := range c.names {
		for j, to := range c.names {
			if i != j { // the two directions differ
				w.Distance(c.zones[from], c.zones[to], time.Duration(30+25*i+10*j)*time.Millisecond)
			}
		}
	}
	return c
}

// open starts the singleton, the entities, the services and the distributed data on a node.
func (c *continents) open(zone string, n *simtest.Node, cl *cluster.Cluster) error {
	if err := codec.Register[greeting](n.System().Registry(), "greeting"); err != nil {
		return err
	}
	greeter := func(id string, epoch actor.Epoch) actor.Receiver[greeting] {
		id = zone + "/" + id
		return &greeted{begin: func() { c.live.Began(n, id, epoch) }, end: func() { c.live.Ended(n, id) }, got: func(m greeting) { c.heard[m.From+">"+id]++ }}
	}
	if err := c.openServices(zone, n, cl); err != nil {
		return err
	}
	one, err := singleton.Start(cl, singleton.Config[greeting]{Name: "one", NewWithEpoch: func(e actor.Epoch) actor.Receiver[greeting] { return greeter("one", e) }})
	if err != nil {
		return err
	}
	many, err := sharding.Start(cl, sharding.Config[greeting]{Name: "many", Shards: 5, New: func(e *sharding.Entity) actor.Receiver[greeting] { return greeter(e.ID(), e.Epoch()) }})
	if err != nil {
		return err
	}
	r := &greeters{own: []actor.Ref[greeting]{one, many.Ref("x"), many.Ref("y")}}
	for _, other := range c.names {
		if other != zone {
			there, err := singleton.Proxy[greeting](cl, singleton.ProxyConfig{Zone: other, Name: "one"})
			if err != nil {
				return err
			}
			r.abroad = append(r.abroad, there, many.RefIn(other, "x"))
		}
	}
	c.refs[n] = r
	return c.data.open(n, cl)
}

// openServices subscribes a node to the news, and to a service that the first node of each zone
// offers.
func (c *continents) openServices(zone string, n *simtest.Node, cl *cluster.Cluster) error {
	if err := receptionist.Start(cl); err != nil {
		return err
	}
	sys := n.System()
	reader, err := sys.Spawn("reader", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case greeting:
				c.heard[m.From+">"+zone+"/news"]++
			case services.Listing[greeting]:
				c.desks[n] = m
			}
		})
	})
	if err == nil && n == c.zones[zone][0] {
		err = desk.Register(sys, actor.Narrow[greeting](reader))
	}
	return errors.Join(err, news.Subscribe(sys, actor.Narrow[greeting](reader)), desk.Subscribe(sys, reader))
}

// served is the condition that all nodes use the service of their own zone, and know the others.
func (c *continents) served() string {
	for _, n := range c.all() {
		l, own := c.desks[n], c.zones[strings.TrimSpace(c.data.zone[n])][0]
		if len(l.Refs) != 1 || len(l.Zones) != len(c.names) || c.host(l.Refs[0], n) != own.UID() {
			return fmt.Sprintf("%v uses %v and knows %v", n, l.Refs, l.Zones)
		}
		for _, z := range l.Zones {
			if len(z.Refs) != 1 || c.host(z.Refs[0], n) != c.zones[z.Name][0].UID() {
				return fmt.Sprintf("%v knows %v of zone %s", n, z.Refs, z.Name)
			}
		}
	}
	return ""
}

// host returns the process of an actor that a node knows.
func (c *continents) host(ref actor.Ref[greeting], n *simtest.Node) uint64 {
	return cmp.Or(ref.Location().UID, n.UID())
}

type greeted struct {
	begin, end func()
	got        func(greeting)
}

func (g *greeted) PreStart(*actor.Context) error        { g.begin(); return nil }
func (g *greeted) PostStop(*actor.Context)              { g.end() }
func (g *greeted) Receive(_ *actor.Context, m greeting) { g.got(m) }

func (c *continents) all() (nodes []*simtest.Node) {
	for _, zone := range c.names {
		nodes = append(nodes, c.zones[zone]...)
	}
	return nodes
}

func (c *continents) others(zone string) (nodes []*simtest.Node) {
	for _, other := range c.names {
		if other != zone {
			nodes = append(nodes, c.zones[other]...)
		}
	}
	return nodes
}

// greet sends a greeting to each singleton and entity, from every node.
func (c *continents) greet() {
	for _, zone := range c.names {
		for _, n := range c.zones[zone] {
			if r := c.refs[n]; n.Alive() && r != nil {
				n.Go(func() {
					for _, to := range slices.Concat(r.own, r.abroad) {
						to.Tell(greeting{zone})
					}
					_ = news.Publish(n.System(), greeting{zone}) // fails while the node stops
				})
			}
		}
	}
}

// acquainted is the condition that each zone is whole, and that all nodes know the others.
func (c *continents) acquainted() string {
	for _, zone := range c.names {
		if pending := c.w.AllUp(c.zones[zone]...)(); pending != "" {
			return pending
		}
	}
	for _, n := range c.all() {
		v := n.Cluster().State()
		if len(v.Zones()) != len(c.names)-1 {
			return fmt.Sprintf("%v knows %d other zones", n, len(v.Zones()))
		}
		for _, z := range v.Zones() {
			for _, o := range c.zones[z.Name] {
				m, ok := z.State.Member(membership.Node{Addr: o.Addr(), UID: o.UID()})
				if z.Unreachable || !ok || m.Status != membership.Up || len(z.State.Members()) != 3 {
					return fmt.Sprintf("%v sees zone %s as %v, unreachable: %v", n, z.Name, z.State.Members(), z.Unreachable)
				}
			}
		}
	}
	return ""
}

// reached is the condition that greetings from every zone arrive in every zone.
func (c *continents) reached() string {
	clear(c.heard)
	c.greet()
	c.w.Run(time.Second)
	for _, from := range c.names {
		for _, to := range c.names {
			for _, id := range []string{"one", "x"} {
				if way := from + ">" + to + "/" + id; c.heard[way] != 3 {
					return fmt.Sprintf("%d greetings %s", c.heard[way], way)
				}
			}
			if way := from + ">" + to + "/news"; c.heard[way] != 3*3 {
				return fmt.Sprintf("%d news %s", c.heard[way], way)
			}
		}
	}
	return ""
}

// agreed ends the changes of the distributed data, and waits until all zones have the same.
func (c *continents) agreed() {
	c.data.stopped = true
	c.w.Run(10 * time.Second)
	c.w.Until("all zones have the same data", time.Minute, c.data.same)
	c.w.Until("former processes are forgotten", 5*time.Minute, c.data.pruned)
	c.w.Until("all still have the same", time.Second, c.data.same)
	c.w.Sometimes("a majority acknowledged a word", len(c.data.acked))
}

// Zones are cut off, while nodes die inside of them. Only the dead ones are replaced, nothing
// runs twice in a zone, and all zones meet again.
func TestZonesAreCutOffAndComeBack(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 1, func(w *simtest.World) {
		c := newContinents(w, true)
		r := w.Rand("schedule")
		w.Until("acquaintance", 30*time.Second, c.acquainted)
		w.Until("greetings arrive", 30*time.Second, c.reached)
		processes := 9
		for range 3 {
			zone := c.names[r.IntN(3)]
			w.Partition(c.zones[zone], c.others(zone))
			w.Run(time.Duration(r.IntN(20)) * time.Second)
			victim := c.all()[r.IntN(9)]
			w.Crash(victim)
			for range r.IntN(40) {
				c.greet()
				w.Run(time.Second)
			}
			w.Restart(victim)
			processes++
			if r.IntN(2) == 0 {
				for _, name := range c.names {
					w.Until("zone "+name+" is whole during the cut", 40*time.Second, w.AllUp(c.zones[name]...))
				}
			}
			w.Heal()
			w.Until("acquaintance again", 40*time.Second, c.acquainted)
			w.Until("greetings arrive again", 30*time.Second, c.reached)
			w.Until("services are known again", 30*time.Second, c.served)
		}
		for _, n := range c.all() {
			processes -= n.Process()
		}
		require.Zero(w.T(), processes, "nobody but the victims has been replaced")
		require.Len(w.T(), w.Members().Clusters(), 3)
		c.agreed()
	})
}

// Random faults within and between the zones break no invariant, and afterwards the zones recover.
func TestZonesSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		c := newContinents(w, false)
		w.Chaos(time.Minute, c.all()...)
		w.Until("acquaintance", 3*time.Minute, c.acquainted)
		w.Until("greetings arrive", time.Minute, c.reached)
		w.Until("services are known", time.Minute, c.served)
		w.Until("nothing runs twice", 20*time.Second, c.live.Single())
		c.agreed()
	})
}
