package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	services "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

const (
	frontRole, backRole = "front", "back"
	gatewayPort         = ":2560"
	cartShards          = 12
	// subscribedCart is the cart that is a durable subscriber. It gets no other messages.
	subscribedCart = "a-subscriber"
	// minSweepers is the least count of the daemon's workers.
	minSweepers = 2
)

// jobRoute is a way to send a job.
type jobRoute struct {
	name string
	// lossless is set if, barring a crash, every job is finished unless its sender's node leaves. The
	// jobs of other routes may become dead letters.
	lossless bool
	send     func(id uint64)
}

// stall holds the handles that the script needs for one process of the market. It hides the types of
// the release.
type stall struct {
	n      *simtest.Node
	uid    uint64
	sys    *actor.System
	r      *rand.Rand
	routes []jobRoute
	swarm  simtest.Swarm

	alarms    *sharding.Sharding[arm]
	coupons   *sharding.Sharding[voucher] // nil in the first release
	carts     sharding.Region
	rescale   func(ctx context.Context, count int) error
	subscribe func() error
	services  func() (uids map[uint64]bool, err error)
	write     func(id uint64, level ddata.Level) error
	has       func(id uint64) bool
	order     func(id uint64) error // nil on a back end
	ordering  bool                  // a call of order is in progress
	put       func()                // customer only: repeats one operation on a tally until it is acknowledged
}

// running reports whether the stall's process is alive and hasn't begun to stop.
func (s *stall) running() bool { return s != nil && s.n.UID() == s.uid && !s.sys.Stopping() }

// program starts the components of one release in one process.
type program[J anyJob] struct {
	*stall
	m       *market
	cl      *cluster.Cluster
	release int
	back    bool

	cartType *sharding.Sharding[J]
	tallies  *sharding.Sharding[command]
}

func registerMarket[J anyJob](reg *codec.Registry) error {
	return errors.Join(
		registerTally(reg), codec.Register[J](reg, "simtest.job.v1"), codec.Register[arm](reg, "simtest.arm.v1"),
		codec.Register[booked](reg, "simtest.booked.v1"), codec.Register[book](reg, "simtest.book.v1"),
		codec.Register[quote](reg, "simtest.quote.v1"),
	)
}

func startMarket[J anyJob](m *market, n *simtest.Node, cl *cluster.Cluster) error {
	p := program[J]{
		stall: &stall{n: n, uid: n.UID(), sys: n.System(), r: n.Rand("market"), swarm: m.w.Swarm()},
		m:     m, cl: cl, release: m.release[n], back: m.weight[n] > 0,
	}
	for _, start := range []func() error{
		p.startCarts, p.startBrokers, p.startTallies, p.startAlarms, p.startCoupons, p.startSingleton, p.startDaemon,
		p.startData, p.startDirectory, p.startRouters, p.startDelivery, p.startGateway,
	} {
		if err := start(); err != nil {
			m.w.Failf("%v can't start: %v", n, err)
		}
	}
	m.stalls[n] = p.stall
	m.load(p.stall, calmPause, never)
	return nil
}

// route adds a route that sends jobs with Tell, to the ref returned by the function to.
func (p *program[J]) route(name string, lossless bool, to func() actor.Ref[J]) {
	p.routes = append(p.routes, jobRoute{name, lossless, func(id uint64) { to().Tell(loadedJob[J](p.stall, id)) }})
}

func (p *program[J]) packer(id string, epoch actor.Epoch) *packer[J] {
	return &packer[J]{m: p.m, n: p.n, id: id, epoch: epoch}
}

func (p *program[J]) handler() actor.Receiver[J] { return handler[J]{p.m, p.n} }

// bounded returns the options for an actor whose mailbox has the swarm's bound.
func (p *program[J]) bounded() []actor.SpawnOption {
	return []actor.SpawnOption{actor.Bounded(p.swarm.MailboxMax)}
}

// startBrokers starts a chain of entities that ask each other.
func (p *program[J]) startBrokers() (err error) {
	const chain = 3
	var brokers *sharding.Sharding[any]
	brokers, err = sharding.Start(p.cl, sharding.Config[any]{
		Name: "broker", Role: backRole, Shards: chain, ShardOf: func(id string) int { return len(id) % chain }, Options: p.bounded(),
		New: func(e *sharding.Entity) actor.Receiver[any] {
			b := broker[J]{m: p.m, n: p.n}
			if len(e.ID()) < chain {
				b.next = brokers.Ref(e.ID() + "b")
			}
			return b
		},
	})
	p.routes = append(p.routes, jobRoute{"entities that ask each other", false, func(id uint64) {
		brokers.Ref("b").Tell(loadedJob[J](p.stall, id))
	}})
	return err
}

func (p *program[J]) startCarts() (err error) {
	p.cartType, err = sharding.Start(p.cl, sharding.Config[J]{
		Name: "cart", Role: backRole, Shards: cartShards, ShardOf: cartShard, Weight: p.m.weight[p.n],
		PassivateAfter: time.Hour, RebalanceEvery: time.Second, Options: p.bounded(),
		New: func(e *sharding.Entity) actor.Receiver[J] {
			cart := p.packer("cart/"+e.ID(), e.Epoch())
			if e.Shard()%2 == 0 {
				cart.passivateEvery = 3
			}
			return cart
		},
	})
	p.carts = p.cartType
	p.routes = append(p.routes, jobRoute{"entity", true, func(id uint64) {
		cart := p.cartType.Ref(cartID(p.r.IntN(cartShards)))
		cart.Tell(loadedJob[J](p.stall, id))
		cart.Tell(jobOf[J](p.m.jobs.accept(p.stall, "entity", true))) // goes to the stash
	}})
	return err
}

func (p *program[J]) startTallies() (err error) {
	p.tallies, err = sharding.Start(p.cl, sharding.Config[command]{
		Name: "tally", Role: backRole, Shards: 3, PassivateAfter: 5 * time.Second,
		New: func(e *sharding.Entity) actor.Receiver[command] {
			id := "tally/" + e.ID()
			h := &hosted{ended: func() { p.m.owners.Ended(p.n, id) }}
			h.Receiver = newTally(p.m.ledger, p.n, id, e.Epoch(), func() {
				h.began = true
				p.m.owners.Began(p.n, id, e.Epoch())
			})
			return h
		},
	})
	return err
}

func (p *program[J]) startAlarms() (err error) {
	p.alarms, err = sharding.Start(p.cl, sharding.Config[arm]{
		Name: "alarm", Role: backRole, Shards: 4, Remember: remember.New(p.n.Store()),
		New: func(e *sharding.Entity) actor.Receiver[arm] { return alarm{p.m, p.n, e} },
	})
	return err
}

func (p *program[J]) startCoupons() (err error) {
	if p.release < 2 {
		return nil
	}
	p.coupons, err = sharding.Start(p.cl, sharding.Config[voucher]{
		Name: "coupon", Role: backRole, Shards: 3,
		New: func(e *sharding.Entity) actor.Receiver[voucher] { return coupon{p.m, p.n, e} },
	})
	return err
}

func (p *program[J]) startSingleton() error {
	one, err := singleton.Start(p.cl, singleton.Config[J]{
		Name: "manager", Role: backRole, Options: p.bounded(),
		NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[J] { return p.packer("manager", epoch) },
	})
	p.route("singleton", true, func() actor.Ref[J] { return one })
	return err
}

// sweepersOf returns the count of the daemon's workers in a release.
func sweepersOf(release int) int { return minSweepers + release }

func (p *program[J]) startDaemon() error {
	daemon, err := sharding.StartDaemon(p.cl, sharding.DaemonConfig[J]{
		Name: "sweeper", Role: backRole, Count: sweepersOf(p.release),
		New: func(w sharding.Worker) actor.Receiver[J] {
			// Epochs of different counts aren't comparable.
			return &sweeper[J]{*p.packer(fmt.Sprint("sweeper/", w.Index), actor.Epoch{}), w.Count}
		},
	})
	p.rescale = daemon.Rescale
	p.route("daemon", true, func() actor.Ref[J] { return daemon.Ref(p.r.IntN(minSweepers)) })
	return err
}

func (p *program[J]) startData() error {
	data, err := ddata.Start(p.cl, ddata.Config{})
	if err != nil {
		return err
	}
	sold, err := ddata.Use[ddata.ORSet[J]](data, "sold")
	if err != nil {
		return err
	}
	p.write = func(id uint64, level ddata.Level) error {
		_, err := sold.Update(context.Background(), level, func(s ddata.ORSet[J]) ddata.ORSet[J] { return s.Add(jobOf[J](id)) })
		return err
	}
	p.has = func(id uint64) bool {
		all, err := sold.Get(context.Background(), ddata.Local)
		return err == nil && all.Has(jobOf[J](id))
	}
	quiet, err := ddata.Use[ddata.Flag](data, "closed")
	if err != nil {
		return err
	}
	following := true
	p.n.Go(func() {
		for range quiet.Changes(context.Background()) {
		}
		following = false
	})
	return p.sys.OnStop(actor.PhaseBeforeSystemTerminate, "check", func(context.Context) error {
		sleep(p.n, 50*time.Millisecond)
		require.False(p.m.w.T(), following, "Changes hasn't ended with %v", p.n)
		return nil
	})
}

func (p *program[J]) startDirectory() error {
	if err := receptionist.Start(p.cl); err != nil {
		return err
	}
	desk, restock, offers := services.ServiceKey[J]("desk"), pubsub.Topic[J]("restock"), pubsub.Topic[J]("offers")
	p.subscribe = func() error { return restock.Subscribe(p.sys, p.cartType.Ref(subscribedCart)) }
	p.services = func() (map[uint64]bool, error) {
		found, err := desk.Find(context.Background(), p.sys)
		uids := map[uint64]bool{}
		for _, ref := range found.Refs {
			uids[ref.Location().UID] = true
		}
		return uids, err
	}
	p.routes = append(p.routes, jobRoute{"durable subscriber", true, func(id uint64) { _ = restock.Publish(p.sys, loadedJob[J](p.stall, id)) }})
	if !p.back {
		p.routes = append(p.routes,
			jobRoute{"service", false, func(id uint64) { _ = desk.Send(p.sys, loadedJob[J](p.stall, id)) }},
			jobRoute{"subscriber group", false, func(id uint64) { _ = offers.Publish(p.sys, loadedJob[J](p.stall, id)) }})
		return nil
	}
	ref, err := actor.SpawnTyped(p.sys, "desk", p.handler, p.bounded()...)
	return errors.Join(err, desk.Register(p.sys, ref), offers.SubscribeGroup(p.sys, "desks", ref))
}

func (p *program[J]) startRouters() error {
	if p.back {
		_, err := actor.SpawnTyped(p.sys, "routee", p.handler, p.bounded()...)
		return errors.Join(err, p.cl.Remote().Offer("routee", func(any) (func() actor.Actor, error) {
			return func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if j, ok := ctx.Message().(J); ok {
						p.handler().Receive(ctx, j)
					}
				})
			}, nil
		}))
	}
	local, errLocal := router.PoolTyped(p.sys, "local", 2, p.handler, router.RoundRobin{})
	// Without roles, the group also asks the lighthouse and the front ends for routees.
	group, errGroup := clusterrouter.GroupTyped[J](p.sys, "group", clusterrouter.GroupConfig{Cluster: p.cl, Paths: []string{"/user/routee"}}, router.RoundRobin{})
	pool, errPool := clusterrouter.PoolTyped[J](p.sys, "pool", clusterrouter.PoolConfig{Cluster: p.cl, Kind: "routee", Roles: []string{backRole}}, router.Random{})
	p.route("local pool", true, func() actor.Ref[J] { return local })
	p.route("cluster group", true, func() actor.Ref[J] { return group })
	p.route("cluster pool", true, func() actor.Ref[J] { return pool })
	return errors.Join(errLocal, errGroup, errPool)
}

func (p *program[J]) startDelivery() error {
	accept, err := delivery.Accept[J](p.sys, delivery.ConsumerConfig{})
	if err != nil {
		return err
	}
	books, err := sharding.Start(p.cl, sharding.Config[any]{
		Name: "book", Role: backRole, Shards: 3, Options: append(p.bounded(), accept),
		New: func(e *sharding.Entity) actor.Receiver[any] {
			return persistence.New(jobBooking[J]{}, persistence.Config[book]{
				ID: "book/" + e.ID(), Journal: p.n.Store(), Epoch: e.Epoch(), RememberCommands: 10,
			})
		},
	})
	if err != nil || p.back {
		return err
	}
	orders, err := delivery.NewEntityProducer[J](p.sys, "orders", books, delivery.EntityConfig{Durable: delivery.Durable{
		ID: "orders/" + p.n.Name(), Store: p.n.Store(), Epoch: actor.Epoch{Cluster: 1, Node: 1, Count: uint64(p.n.Process())},
	}})
	p.order = func(id uint64) error { return orders.Send(context.Background(), bookID(id), loadedJob[J](p.stall, id)) }
	return err
}

func (p *program[J]) startGateway() error {
	if p.back {
		return nil
	}
	_, err := gateway.Start(p.sys, gateway.Config{
		Listen: p.n.Name() + gatewayPort, Transport: p.n.Transport(),
		Allow: []gateway.Target{gateway.Entities(p.cartType), gateway.Entities(p.tallies)},
	})
	return err
}

// startCustomer starts the cluster client. It keeps the types of the first release.
func (m *market) startCustomer(n *simtest.Node) error {
	sys := n.System()
	if err := errors.Join(registerMarket[job](sys.Registry()), m.jobs.followDeadLetters(sys)); err != nil {
		return err
	}
	cfg := client.Config{Transport: n.Transport()}
	for _, front := range m.fronts {
		cfg.Contacts = append(cfg.Contacts, front.Name()+gatewayPort)
	}
	c, err := client.Start(sys, cfg)
	if err != nil {
		return err
	}
	s := &stall{n: n, uid: n.UID(), sys: sys, r: n.Rand("market"), swarm: m.w.Swarm()}
	s.routes = []jobRoute{{"client", false, func(id uint64) {
		client.Entity[job](c, "cart", cartID(s.r.IntN(cartShards))).Tell(loadedJob[job](s, id))
	}}}
	s.put = func() {
		id := fmt.Sprint("e", s.r.IntN(4))
		m.ledger.put(n, "tally/"+id, through(client.Entity[command](c, "tally", id)))
	}
	m.stalls[n] = s
	m.load(s, calmPause, never)
	return nil
}
