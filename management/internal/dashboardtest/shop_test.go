package dashboardtest

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/pubsub"
	clustered "github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const token = "the token of the shop"

// shop is a cluster in this process. Its first node serves the dashboard.
type shop struct {
	t       *testing.T
	net     *memnet.Network
	nodes   map[string]*cluster.Cluster
	url     string
	journal *persistence.Memory
}

// add puts something into a cart.
type add struct{ actor.Returns[int] }

type cart struct{ items int }

func (c *cart) Receive(ctx *actor.Context, m add) {
	c.items++
	actor.Reply(ctx, m, c.items)
}

func newShop(t *testing.T, hosts ...string) *shop {
	s := &shop{t: t, net: memnet.New(), nodes: map[string]*cluster.Cluster{}}
	t.Cleanup(func() {
		var stopped sync.WaitGroup
		for host := range s.nodes {
			stopped.Go(func() { s.stop(host) })
		}
		stopped.Wait()
	})
	var first *sharding.Sharding[add]
	for i, host := range hosts {
		carts := s.open(host)
		if i == 0 {
			first = carts
		}
	}
	for _, cl := range s.nodes {
		<-cl.Up().Done()
	}
	journal := persistence.NewMemory()
	s.store(journal, s.nodes[hosts[0]].System())
	handler, err := management.Handler(s.nodes[hosts[0]], management.Config{Token: token, Journal: journal, Values: true, Writes: true})
	require.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	s.url, s.journal = server.URL, journal
	for i := range 300 {
		_, err := actor.Ask(t.Context(), first.Ref(fmt.Sprint("cart-", i*i)), add{})
		require.NoError(t, err)
	}
	s.work(s.nodes[hosts[0]].System(), first)
	s.project(journal, s.nodes[hosts[0]].System())
	return s
}

// project starts a projection that works, and one that doesn't.
func (s *shop) project(journal *persistence.Memory, sys *actor.System) {
	for name, failure := range map[string]error{"sales": nil, "stock": errors.New("ink is sold out")} {
		_, err := actor.SpawnTyped(sys, name, func() actor.Receiver[projection.Command] {
			return projection.New(projection.Config{
				Name: name, Journal: journal,
				Target: projection.AtLeastOnce(&projection.Memory{}, func(context.Context, []projection.Event) error { return failure }),
			})
		})
		require.NoError(s.t, err)
	}
}

// added is an event of a cart.
type added struct {
	Article string
	Pieces  int
}

// store fills the journal.
func (s *shop) store(journal *persistence.Memory, sys *actor.System) {
	for _, id := range []string{"ada", "bert", "cleo"} {
		for i, article := range []string{"pen", "ink", "paper"} {
			name, payload, err := sys.Registry().Encode(sys.Scope(), nil, added{article, i + 1})
			require.NoError(s.t, err)
			e := persistence.Event{Seq: uint64(i + 1), Name: name, Payload: payload, Time: time.Now()}
			require.NoError(s.t, journal.Append(s.t.Context(), "cart/"+id, actor.Epoch{}, []persistence.Event{e}))
		}
	}
}

// share gives a node a service, a topic and distributed data.
func (s *shop) share(cl *cluster.Cluster) {
	require.NoError(s.t, clustered.Start(cl))
	till, err := cl.System().Spawn("till", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
	require.NoError(s.t, err)
	require.NoError(s.t, receptionist.ServiceKey[add]("tills").Register(cl.System(), actor.Narrow[add](till)))
	require.NoError(s.t, pubsub.Topic[any]("prices").Subscribe(cl.System(), till))
	data, err := ddata.Start(cl, ddata.Config{Name: "stock"})
	require.NoError(s.t, err)
	for _, name := range []string{"pens", "pencils", "ink"} {
		key, err := ddata.Use[ddata.PNCounter](data, name)
		require.NoError(s.t, err)
		_, err = key.Update(s.t.Context(), ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(100) })
		require.NoError(s.t, err)
	}
}

// order is a message that is never sent to another node.
type order struct{ Number int }

// checkout has a child that is stuck, and exposes its state for inspection.
type checkout struct{ closed chan struct{} }

func (c *checkout) PreStart(ctx *actor.Context) error {
	for _, name := range []string{"payment", "mail", "stock"} {
		if _, err := ctx.Spawn(name, func() actor.Actor { return actor.Func(c.handle) }); err != nil {
			return err
		}
	}
	return nil
}

func (c *checkout) Receive(ctx *actor.Context) { ctx.Unhandled() }

func (c *checkout) Inspect() any {
	return map[string]any{"open": 3, "currency": "EUR", "orders": []int{1041, 1042, 1045}}
}

func (c *checkout) handle(ctx *actor.Context) {
	o, _ := ctx.Message().(order)
	switch {
	case ctx.Name() == "mail":
		<-c.closed
	case o.Number%100 == 0:
		ctx.Log().Warn().Int("order", o.Number).Dur("took", 420*time.Millisecond).Msg("the bank was slow")
	case o.Number%25 == 0:
		ctx.Log().Info().Int("order", o.Number).Str("currency", "EUR").Msg("paid")
	}
}

// work gives the first node something to do until the test ends.
func (s *shop) work(sys *actor.System, carts *sharding.Sharding[add]) {
	closed := make(chan struct{})
	_, err := sys.Spawn("checkout", func() actor.Actor { return &checkout{closed} })
	require.NoError(s.t, err)
	var ended sync.WaitGroup
	ended.Go(func() {
		ticks := time.NewTicker(20 * time.Millisecond)
		defer ticks.Stop()
		for i := 0; ; i++ {
			select {
			case <-closed:
				return
			case <-ticks.C:
			}
			_, _ = actor.Ask(context.Background(), carts.Ref(fmt.Sprint("cart-", i%300*(i%300))), add{}) // fails while its shard moves
			sys.RefAt("", "/user/checkout/payment").Tell(order{i})
			if i%25 == 0 {
				sys.RefAt("", "/user/checkout/mail").Tell(order{i})
				sys.RefAt("", "/user/checkout/fax").Tell(order{i})
			}
		}
	})
	s.t.Cleanup(func() {
		close(closed)
		ended.Wait()
	})
}

// join starts a node that runs only its management.
func (s *shop) join(host, role string) *cluster.Cluster {
	s.t.Helper()
	log, reg := testkit.Logger(s.t), codec.NewRegistry()
	secret, err := remote.NewSecret([]byte("the secret of the shop"))
	require.NoError(s.t, err)
	require.NoError(s.t, codec.Register[add](reg, "shop.Add"))
	require.NoError(s.t, codec.Register[added](reg, "shop.Added"))
	require.NoError(s.t, sharding.Register(reg))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log, Registry: reg, MessageAges: true})
	require.NoError(s.t, err)
	cl, err := cluster.Open(sys, cluster.Config{
		Listen: host + ":2551", Seeds: []string{"10.0.0.1:2551"}, Roles: []string{role}, AppVersion: "1.4.2", Downing: downing.Off{},
		Remote: remote.Config{Transport: s.net.Node(host + ":2551"), Secrets: []remote.Secret{secret}, Plaintext: true},
	})
	require.NoError(s.t, err)
	s.nodes[host] = cl
	_, err = management.Handler(cl, management.Config{Token: token, Writes: host != "10.0.0.4"})
	require.NoError(s.t, err)
	return cl
}

// open starts a node of the shop.
func (s *shop) open(host string) *sharding.Sharding[add] {
	s.t.Helper()
	cl := s.join(host, map[bool]string{true: "checkout", false: "carts"}[host == "10.0.0.1"])
	s.share(cl)
	carts, err := sharding.Start(cl, sharding.Config[add]{
		Name: "cart", Shards: 64, RebalanceEvery: time.Second, PassivateAfter: -1,
		New: func(*sharding.Entity) actor.Receiver[add] { return &cart{} },
	})
	require.NoError(s.t, err)
	return carts
}

// reach cuts a node off from all others, or reconnects it.
func (s *shop) reach(host string, change func(a, b string)) {
	for other := range s.nodes {
		if other != host {
			change(host+":2551", other+":2551")
		}
	}
}

// up reports whether the first node sees host as Up.
func (s *shop) up(host string) bool {
	return slices.ContainsFunc(s.nodes["10.0.0.1"].Members(), func(m membership.Member) bool {
		return m.Addr == host+":2551" && m.Status == membership.Up
	})
}

// stop makes a node leave, and waits until it has.
func (s *shop) stop(host string) {
	assert.NoError(s.t, s.nodes[host].System().Stop(context.Background()))
}
