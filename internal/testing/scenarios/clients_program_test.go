package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

const (
	hotelNews = pubsub.Topic[int]("news")
	hotelPort = ":2560"
	deskPath  = "/user/desk"
)

// risk is the worst event since the clients were last served.
type risk int

const (
	calm    risk = iota
	leaving      // a node stops gracefully, and its desk with it
	failing      // a node crashes, pauses or is cut off
)

// hotel is a cluster of three nodes with gateways, and its clients. The nodes host entities, the rooms.
// Each node also publishes news, and has a slow desk whose mailbox blocks senders. A message is only
// the index of its record in notes or news.
type hotel struct {
	w          *simtest.World
	r          *rand.Rand
	clientsMax int
	nodes      []*simtest.Node
	guests     []*guest
	risk       risk
	stopped    bool // the clients send no more

	notes []*guestNote
	news  []publication
	// latest holds the latest tell on each route that any instance of its receiver has handled,
	// among those that met no failure.
	latest map[noteRoute]int

	refusedAsFull, refusedAsOutside, atNewAddress int
}

// guestNote is a tell or an ask of a client.
type guestNote struct {
	from      *guest
	to        string // deskPath, or the id of a room
	sent      time.Duration
	isAsk     bool
	handled   bool
	reported  bool // the client has reported the note as a dead letter
	mayVanish bool // the note was in transit during an event that may lose it after its acknowledgement
}

func (n *guestNote) String() string {
	return fmt.Sprintf("the note that %s sent to %s at %v", n.from.node.Name(), n.to, n.sent)
}

func (n *guestNote) expose(to risk) {
	n.mayVanish = n.mayVanish || !n.handled && (to == failing || to == leaving && n.to == deskPath)
}

// noteRoute identifies the tells that must stay in order. Their sender is a proxy on the gateway's
// node, and each connection has its own.
type noteRoute struct {
	sender actor.Location
	to     string
}

type publication struct {
	publisher uint64 // UID of the process
	sent      time.Duration
}

// The ways in which a client is served, as indexes of guest.served.
const (
	answered = iota
	told
	informed
)

// guest is a process with a client.
type guest struct {
	node   *simtest.Node
	served [3]time.Duration // when the newest message that succeeded in each way was sent
}

func newHotel(w *simtest.World) *hotel {
	h := &hotel{w: w, r: w.Rand("hotel"), latest: map[noteRoute]int{}}
	h.clientsMax = 2 * h.r.IntN(2) // with 2, one gateway can't take all three clients
	drawn, swarm := simtest.DrawSwarm(h.r), w.Swarm()
	swarm.LatencyBase, swarm.LatencyTail, swarm.TurnMax, swarm.Split = drawn.LatencyBase, drawn.LatencyTail, drawn.TurnMax, drawn.Split
	w.SetSwarm(swarm)
	w.StaysBusy()
	for _, name := range []string{"a", "b", "c"} {
		h.nodes = append(h.nodes, h.addNode(name))
	}
	for i := range 3 {
		g, contacts := &guest{}, []string{"a" + hotelPort, "b" + hotelPort, "c" + hotelPort}[:1+h.r.IntN(3)]
		g.node = w.Node(fmt.Sprint("guest", i), simtest.Boot(func(*simtest.Node) error { return h.runGuest(g, contacts) }))
		h.guests = append(h.guests, g)
	}
	return h
}

func (h *hotel) raiseRisk(to risk) {
	h.risk = max(h.risk, to)
	for _, n := range h.notes {
		n.expose(to)
	}
}

func (h *hotel) addNode(name string) *simtest.Node {
	return h.w.Node(name, simtest.Clustered{Open: h.setup, Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
		for _, seed := range h.nodes {
			cfg.Seeds = append(cfg.Seeds, seed.Addr())
		}
	}})
}

func (h *hotel) setup(n *simtest.Node, cl *cluster.Cluster) error {
	if err := receptionist.Start(cl); err != nil {
		return err
	}
	rooms, err := sharding.Start(cl, sharding.Config[int]{Name: "room", Shards: 4, New: func(*sharding.Entity) actor.Receiver[int] { return h.newPorter(n) }})
	if err != nil {
		return err
	}
	sys := n.System()
	if _, err := actor.SpawnTyped(sys, "desk", func() actor.Receiver[int] { return h.newPorter(n) }, actor.Mailbox{Max: 2, Overflow: actor.BlockSender}); err != nil {
		return err
	}
	n.Go(func() {
		for sleep(n, time.Second); !h.stopped; sleep(n, time.Second) {
			h.news = append(h.news, publication{n.UID(), h.w.Elapsed()})
			_ = hotelNews.Publish(sys, len(h.news)-1) // it fails while the node stops
		}
	})
	_, err = gateway.Start(sys, gateway.Config{
		Listen: n.Name() + hotelPort, Advertise: n.Name() + hotelPort, Transport: n.Transport(), ClientsMax: h.clientsMax,
		Allow: []gateway.Target{gateway.Entities(rooms), gateway.Actor(deskPath), gateway.Subscribe(hotelNews)},
	})
	return err
}

// porter is one instance of a room or a desk. It checks the notes that it receives.
type porter struct {
	hotel  *hotel
	node   *simtest.Node
	latest map[noteRoute]int // the latest tell on each route
}

func (h *hotel) newPorter(n *simtest.Node) *porter { return &porter{h, n, map[noteRoute]int{}} }

func (c *porter) Receive(ctx *actor.Context, number int) {
	h, n := c.hotel, c.hotel.notes[number]
	if n.handled {
		h.w.Failf("%v is handled twice", n)
	}
	n.handled = true
	if n.isAsk {
		ctx.Reply(number)
		return
	}
	route := noteRoute{ctx.Sender().Location(), n.to}
	checkOrder := func(latest map[noteRoute]int) {
		if latest[route] > number {
			h.w.Failf("%v is handled after %v, although both used one connection", n, h.notes[latest[route]])
		}
		latest[route] = number
	}
	checkOrder(c.latest)
	if !n.mayVanish { // a host that wakes from a pause may still handle notes after its successor has started
		checkOrder(h.latest)
	}
	if n.to == deskPath {
		sleep(c.node, 50*time.Millisecond)
	} else {
		n.from.served[told] = max(n.from.served[told], n.sent)
	}
}

// runGuest starts a client, and sends notes until the load is stopped.
func (h *hotel) runGuest(g *guest, contacts []string) error {
	sys := g.node.System()
	self, err := sys.Spawn("guest", func() actor.Actor { return h.observer(g) })
	if err != nil {
		return err
	}
	err = errors.Join(actor.Subscribe[client.Connected](sys, self), actor.Subscribe[client.Refused](sys, self), actor.Subscribe[actor.DeadLetter](sys, self))
	if err != nil {
		return err
	}
	c, err := client.Start(sys, client.Config{Contacts: contacts, Transport: g.node.Transport()})
	if err != nil {
		return err
	}
	g.node.Go(func() {
		for ; !h.stopped; sleep(g.node, h.upTo(800*time.Millisecond)) {
			h.act(g, c, self)
		}
	})
	return client.Subscribe(c, hotelNews, actor.Narrow[int](self))
}

// act sends an ask to a room, or a few tells to a room or a desk.
func (h *hotel) act(g *guest, c *client.Client, self actor.PID) {
	kind, to := h.r.IntN(8), fmt.Sprint("room", h.r.IntN(3))
	ref := client.Entity[int](c, "room", to)
	if kind == 0 {
		to, ref = deskPath, client.Actor[int](c, deskPath)
	}
	write := func(isAsk bool) int {
		n := &guestNote{from: g, to: to, sent: h.w.Elapsed(), isAsk: isAsk}
		n.expose(h.risk)
		h.notes = append(h.notes, n)
		return len(h.notes) - 1
	}
	if kind <= 3 {
		for range 1 + h.r.IntN(4) {
			if err := ref.TellFrom(write(false), self); err != nil {
				h.w.Failf("%s refuses a tell: %v", g.node.Name(), err)
			}
		}
		return
	}
	number := write(true)
	g.node.Go(func() {
		if answer, err := actor.AskAs[int](context.Background(), ref, number); err == nil {
			if answer != number {
				h.w.Failf("%v has received the answer to another ask", h.notes[number])
			}
			g.served[answered] = max(g.served[answered], h.notes[number].sent)
		}
	})
}

// observer returns the actor that receives a guest's publications and its client's events.
func (h *hotel) observer(g *guest) actor.Actor {
	latest := map[uint64]int{} // 1 plus the latest news of each publisher on the current connection
	return actor.Func(func(ctx *actor.Context) {
		switch m := ctx.Message().(type) {
		case int:
			p := h.news[m]
			if m < latest[p.publisher] {
				h.w.Failf("%s receives the news of %v twice or out of order", g.node.Name(), p.sent)
			}
			latest[p.publisher], g.served[informed] = m+1, max(g.served[informed], p.sent)
		case client.Connected:
			clear(latest) // client.Subscribe permits repetitions when the client switches gateways
			if strings.HasPrefix(m.Addr, "new") {
				h.atNewAddress++
			}
		case client.Refused:
			if strings.Contains(m.Reason, "takes no more") {
				h.refusedAsFull++
			} else if strings.Contains(m.Reason, "AcceptBeforeJoin") {
				h.refusedAsOutside++
			}
		case actor.DeadLetter:
			if number, ok := m.Message.(int); ok && m.Reason == actor.DropConnectionLost {
				h.notes[number].reported = true
			}
		}
	})
}
