package delivery_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

type parcel = delivery.Delivery[int]

// The commands of a book. Each of these stores its amount, and carries a delivery in another way.
type (
	embeds struct {
		parcel
		amount int
	}
	settles struct {
		*parcel
		amount int
	}
	holds struct {
		amount int
		inner  struct{ parcel *parcel }
	}
	copies struct {
		id     persistence.CommandID
		amount int
	}
	copiesAgain struct{ copies }
	// bundles has the id of its first delivery.
	bundles struct {
		actor.Returns[int]
		embeds
		others []parcel
	}
)

func (c embeds) entry() int  { return c.amount }
func (c settles) entry() int { return c.amount }
func (c holds) entry() int   { return c.amount }
func (c copies) entry() int  { return c.amount }

func (c holds) CommandID() persistence.CommandID  { return c.inner.parcel.CommandID() }
func (c copies) CommandID() persistence.CommandID { return c.id }

func embedded(d parcel) any { return embeds{d, d.Message} }
func copied(d parcel) any   { return copies{d.CommandID(), d.Message} }
func held(d parcel) any {
	c := holds{amount: d.Message}
	c.inner.parcel = &d
	return c
}

// The other commands of a book.
type (
	readBook  struct{ actor.Returns[entries] }
	eraseBook struct{}
	stopNow   struct{}
)

// ignored is an amount for which a book stores nothing.
const ignored = -100

// entries is the state of a book, and also its event.
type entries struct{ Amounts []int }

// book stores amounts, and never confirms a delivery itself. It passes those that it receives from a
// producer on to the test, and stores them unless their amount is negative.
type book struct {
	persistence.Effects[entries, entries]
	test actor.PID
}

func (b book) Decide(s entries, command any) persistence.Effect[entries, entries] {
	add := func(amount int) persistence.Effect[entries, entries] {
		return b.Persist(entries{append(slices.Clip(s.Amounts), amount)})
	}
	switch c := command.(type) {
	case parcel:
		effect := b.None()
		if c.Message > 0 {
			effect = add(c.Message)
		}
		return effect.Then(func(*actor.Context, entries) { b.test.Tell(c) })
	case asksToStore:
		return persistence.Reply(add(c.amount), c, c.amount)
	case interface{ entry() int }:
		if c.entry() != ignored {
			return add(c.entry())
		}
	case readBook:
		return persistence.Reply(b.None(), c, s)
	case eraseBook:
		return b.Delete()
	case stopNow:
		return b.None().Then(func(ctx *actor.Context, _ entries) { sharding.Passivate(ctx) })
	}
	return b.None()
}

func (book) Evolve(_, next entries) entries { return next }

// asksToStore is a request whose sender confirms the delivery after the reply.
type asksToStore struct {
	actor.Returns[int]
	holds
}

// till passes its deliveries on to the test, which forwards them.
type till struct {
	test     actor.PID
	producer actor.PID // zero for an entity
}

func (t till) PreStart(ctx *actor.Context) (err error) {
	if !t.producer.IsZero() {
		_, err = delivery.Consume[int](ctx, t.producer, delivery.ConsumerConfig{})
	}
	return err
}

func (t till) Receive(ctx *actor.Context, msg any) {
	if d, ok := msg.(parcel); ok {
		t.test.Tell(d)
	} else if _, ok := msg.(stopNow); ok {
		ctx.Stop(ctx.Self())
	}
}

// office is a node with the entity types till and book.
type office struct {
	t            *testing.T
	cluster      *cluster.Cluster
	sys          *actor.System
	store        *persistence.Memory
	faults       *persistencetest.Faulty // the books' view of store
	probe        *testkit.Probe
	tills, books *sharding.Sharding[any]
	remembered   int // RememberCommands of the books that start from now on
	durable      bool
	requests     int
}

// inOffice runs test with producers that are durable and with others, and for each way in which an entity
// stores its ids.
func inOffice(t *testing.T, test func(t *testing.T, o *office)) {
	for _, kind := range []string{"events", "snapshots", "a durable state", "shared appends"} {
		for _, durable := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, ", durable: ", durable), func(t *testing.T) {
				clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
					o := openOffice(t, w, kind)
					o.durable = durable
					test(t, o)
					o.probe.ExpectNoMessage(time.Second)
				})
			})
		}
	}
}

func openOffice(t *testing.T, w *clustertest.World, kind string) *office {
	cl := w.Start("a:1")[0]
	o := &office{t: t, cluster: cl, sys: cl.System(), store: persistence.NewMemory(), probe: testkit.NewProbe(t, cl.System()), remembered: 8}
	o.faults = persistencetest.NewFaulty(o.store, nil)
	require.NoError(t, codec.Register[entries](o.sys.Registry(), "entries"))
	accept := []actor.SpawnOption{testkit.Must(delivery.Accept[int](o.sys, delivery.ConsumerConfig{}))}
	o.tills = testkit.Must(sharding.Start(cl, sharding.Config[any]{
		Name: "till", Options: accept, New: func(*sharding.Entity) actor.Receiver[any] { return till{test: o.probe.PID()} },
	}))
	o.books = testkit.Must(sharding.Start(cl, sharding.Config[any]{Name: "book", Options: accept, New: func(e *sharding.Entity) actor.Receiver[any] {
		cfg := persistence.Config[entries]{ID: "book/" + e.ID(), Journal: o.faults, Epoch: e.Epoch(), RememberCommands: o.remembered}
		switch kind {
		case "snapshots":
			cfg.Snapshots, cfg.SnapshotEvery, cfg.DeleteEvents = o.store, 1, true
		case "a durable state":
			return persistence.NewState(book{test: o.probe.PID()}, cfg)
		case "shared appends":
			cfg.CommandsPerAppend = 2
		}
		return persistence.New(book{test: o.probe.PID()}, cfg)
	}}))
	return o
}

func (o *office) queue() (d delivery.Durable) {
	if o.durable {
		d = delivery.Durable{ID: "payments", Store: o.store}
	}
	return d
}

// producerFor starts a producer for the given entities. stop ends it, whatever is unconfirmed.
func (o *office) producerFor(entities *sharding.Sharding[any]) (p *delivery.EntityProducer[int], stop func()) {
	p = testkit.Must(delivery.NewEntityProducer[int](o.sys, "", entities, delivery.EntityConfig{Durable: o.queue()}))
	stop = func() { require.NoError(o.t, actor.GracefulStop(o.t.Context(), p.PID())) }
	return p, stop
}

// send sends amount to an entity, and returns the delivery that the entity passes on.
func (o *office) send(p *delivery.EntityProducer[int], entity string, amount int) parcel {
	o.t.Helper()
	require.NoError(o.t, p.Send(o.t.Context(), entity, amount))
	return o.expect(amount)
}

func (o *office) expect(amount int) parcel {
	o.t.Helper()
	d := testkit.ExpectAs[parcel](o.probe)
	require.Equal(o.t, amount, d.Message)
	return d
}

// tell sends commands to the book "main".
func (o *office) tell(commands ...any) {
	for _, c := range commands {
		o.books.Ref("main").Tell(c)
	}
	synctest.Wait()
}

func (o *office) restartBook() { o.tell(stopNow{}) }

// request makes the book store the amount 0 for each of count new keys.
func (o *office) request(count int) {
	for range count {
		o.requests++
		o.tell(copies{id: persistence.CommandID{Key: fmt.Sprint("request-", o.requests)}})
	}
}

// requireEntries checks the amounts of the book "main", apart from those of requests.
func (o *office) requireEntries(want ...int) {
	o.t.Helper()
	o.requireEntriesOf("main", want...)
}

func (o *office) requireEntriesOf(book string, want ...int) {
	o.t.Helper()
	got := testkit.Must(actor.Ask(o.t.Context(), o.books.Ref(book), readBook{})).Amounts
	require.Equal(o.t, fmt.Sprint(want), fmt.Sprint(slices.DeleteFunc(slices.Clone(got), func(n int) bool { return n == 0 })))
}
