package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

type (
	// booked is the event of an order.
	booked struct{ Order uint64 }
	// book is the state of an entity: the number of its orders.
	book struct{ Orders uint64 }
)

// bookkeeping is the behaviour of an entity that accepts orders. It relies on RememberCommands so that
// a repeated delivery has no second effect.
type bookkeeping struct {
	persistence.Effects[book, booked]
}

func (b bookkeeping) Decide(_ book, command any) persistence.Effect[book, booked] {
	d, ok := command.(delivery.Delivery[uint64])
	if !ok {
		return b.Unhandled()
	}
	return b.Persist(booked{d.Message}).Then(func(*actor.Context, book) { d.Confirm() })
}

func (bookkeeping) Evolve(b book, _ booked) book { return book{b.Orders + 1} }

// trade is the program under test: a singleton with a durable producer sends orders to
// entities.
type trade struct {
	w       *simtest.World
	nodes   []*simtest.Node
	last    uint64            // number of the last order
	sent    map[uint64]string // orders that were accepted, with their entities
	sources int               // how often the singleton has started
	stopped bool
}

func newTrade(w *simtest.World, size int) *trade {
	s := &trade{w: w, sent: map[uint64]string{}}
	s.nodes = fleet(w, size, simtest.Clustered{Adjust: keepsRoll, Then: s.open})
	return s
}

const bookCount = 8

func bookID(n uint64) string { return fmt.Sprint("b", n%bookCount) }

func (s *trade) open(n *simtest.Node, cl *cluster.Cluster) error {
	accept, err := delivery.Accept[uint64](n.System(), delivery.ConsumerConfig{Window: 1 + n.Rand("window").IntN(20)})
	reg := n.System().Registry()
	if err := errors.Join(err, codec.Register[booked](reg, "simtest.booked.v1"), codec.Register[book](reg, "simtest.book.v1")); err != nil {
		return err
	}
	books, err := sharding.Start(cl, sharding.Config[any]{
		Name: "book", Shards: 5, PassivateAfter: 10 * time.Second, Options: []actor.SpawnOption{accept},
		New: func(e *sharding.Entity) actor.Receiver[any] {
			return persistence.New(bookkeeping{}, persistence.Config[book]{
				ID: "book/" + e.ID(), Journal: n.Store(), Epoch: e.Epoch(), RememberCommands: 1,
				Snapshots: n.Store(), SnapshotEvery: 20,
			})
		},
	})
	if err != nil {
		return err
	}
	_, err = singleton.Start(cl, singleton.Config[any]{Name: "source", NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[any] {
		return &seller{trade: s, n: n, books: books, queue: delivery.Durable{ID: "orders", Store: n.Store(), Epoch: epoch}}
	}})
	return err
}

// seller is the singleton that sends orders.
type seller struct {
	*trade
	n     *simtest.Node
	books *sharding.Sharding[any]
	queue delivery.Durable
}

func (s *seller) PreStart(ctx *actor.Context) error {
	p, err := delivery.NewEntityProducer[uint64](ctx, "orders", s.books, delivery.EntityConfig{Max: 20, EntityMax: 5, Durable: s.queue})
	if err != nil {
		return err
	}
	s.sources++
	ctx.Watch(p.PID()) // so that the seller stops when its producer does
	s.n.Go(func() {
		for !s.stopped {
			s.last++
			order := s.last
			err := p.Send(context.Background(), bookID(order), order)
			if errors.Is(err, delivery.ErrClosed) {
				return
			}
			if err == nil {
				s.sent[order] = bookID(order)
			}
			sleep(s.n, 50*time.Millisecond)
		}
	})
	return nil
}

func (s *seller) Receive(ctx *actor.Context, msg any) {
	if m, ok := msg.(actor.Terminated); ok {
		ctx.Fail(fmt.Errorf("the producer has ended: %w", m.Cause))
	}
}

// bookedOrders returns the orders in the journal of an entity, in order.
func bookedOrders(w *simtest.World, id string) (orders []uint64) {
	reg := codec.NewRegistry()
	require.NoError(w.T(), codec.Register[booked](reg, "simtest.booked.v1"))
	ctx := context.Background()
	highest, err := w.Stored().HighestSeq(ctx, "book/"+id)
	require.NoError(w.T(), err)
	for e, err := range w.Stored().Replay(ctx, "book/"+id, 1, highest) {
		require.NoError(w.T(), err)
		events, err := (*persistence.Adapters)(nil).Decode(codec.Scope{Registry: reg}, e)
		require.NoError(w.T(), err)
		for _, event := range events {
			orders = append(orders, event.(booked).Order)
		}
	}
	return orders
}

// complete is the condition that every order that was accepted has had its effect.
func (s *trade) complete() string {
	done := map[uint64]bool{}
	for n := range uint64(bookCount) {
		for _, order := range bookedOrders(s.w, bookID(n)) {
			done[order] = true
		}
	}
	for order := range s.last + 1 {
		if id := s.sent[order]; id != "" && !done[order] {
			return fmt.Sprintf("order %d of %s is missing", order, id)
		}
	}
	return ""
}

// The producer and the entities crash, move, and are cut off; the store is slow and leaves writes in
// doubt. Each accepted order takes effect exactly once, and in order.
func TestOrdersHaveTheirEffectOnce(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		s := newTrade(w, 4)
		w.Chaos(90*time.Second, s.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		before := len(s.sent)
		w.Until("orders are accepted again", time.Minute, simtest.That(func() bool { return len(s.sent) > before+20 }))
		s.stopped = true
		w.Until("all orders have arrived", 2*time.Minute, s.complete)
		w.Run(30 * time.Second)
		for n := range uint64(bookCount) {
			orders := bookedOrders(s.w, bookID(n))
			require.True(w.T(), slices.IsSorted(orders), "%s: %v", bookID(n), orders)
			require.Len(w.T(), slices.Compact(slices.Clone(orders)), len(orders), "an order had two effects")
		}
		w.Sometimes("the producer was replaced", s.sources-1)
	})
}
