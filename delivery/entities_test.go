package delivery_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// account is an entity that records the numbers it gets, each once.
type account struct {
	id     string
	record *record
}

func (a *account) Receive(ctx *actor.Context, msg any) {
	d, ok := msg.(delivery.Delivery[int])
	if !ok {
		ctx.Unhandled()
		return
	}
	if !slices.Contains(a.record.by(a.id), d.Message) {
		a.record.add(a.id, d.Message)
	}
	d.Confirm()
}

// accounts starts sharding on all nodes.
func accounts(t *testing.T, nodes []*cluster.Cluster, r *record) (all []*sharding.Sharding[any]) {
	t.Helper()
	for _, n := range nodes {
		accept, err := delivery.Accept[int](n.System(), delivery.ConsumerConfig{Window: 5})
		require.NoError(t, err)
		s, err := sharding.Start(n, sharding.Config[any]{
			Name: "account", Shards: 10, PassivateAfter: 20 * time.Second, Options: []actor.SpawnOption{accept},
			New: func(e *sharding.Entity) actor.Receiver[any] { return &account{e.ID(), r} },
		})
		require.NoError(t, err)
		all = append(all, s)
	}
	return all
}

const accountCount = 12

func accountID(n int) string { return fmt.Sprint("a/", n%accountCount) }

// While messages are on their way, shards move, entities are stopped for being idle, a tenth
// of the messages is lost, and one node crashes. Each entity gets everything, in order.
func TestEntitiesGetAllMessages(t *testing.T) {
	inCluster(t, 10, func(t *testing.T, world *clustertest.World, nodes []*cluster.Cluster) {
		ctx, r := context.Background(), &record{}
		all := accounts(t, nodes, r)
		p, err := delivery.NewEntityProducer[int](nodes[0].System(), "payments", all[0], delivery.EntityConfig{Max: 30, EntityMax: 4})
		require.NoError(t, err)
		send := func(from, to int) {
			for n := from; n < to; n++ {
				require.NoError(t, p.Send(ctx, accountID(n), n))
			}
		}
		send(0, 400)
		require.NoError(t, all[1].Drain(ctx))
		send(400, 500)
		require.NoError(t, p.Flush(ctx))
		time.Sleep(2 * time.Minute)
		require.Zero(t, all[0].Stats().Entities+all[2].Stats().Entities, "consumers without messages don't keep entities awake")
		all[1].Resume()
		send(500, 700)
		world.Cut(nodes[2])
		send(700, 900)
		require.NoError(t, p.SendConfirmed(ctx, accountID(900), 900))
		require.NoError(t, p.Close(ctx))
		for k := range accountCount {
			var want []int
			for n := k; n <= 900; n += accountCount {
				want = append(want, n)
			}
			require.Equal(t, want, r.by(accountID(k)))
		}
	})
}

// A slow entity has its own limit, so it leaves capacity for other entities.
func TestASlowEntityLeavesCapacityForOthers(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		accept, err := delivery.Accept[string](nodes[0].System(), delivery.ConsumerConfig{})
		require.NoError(t, err)
		release := make(chan delivery.Delivery[string], 100)
		s, err := sharding.Start(nodes[0], sharding.Config[any]{Name: "desk", Options: []actor.SpawnOption{accept}, New: func(e *sharding.Entity) actor.Receiver[any] {
			return receiver(func(msg any) {
				if d, ok := msg.(delivery.Delivery[string]); ok && e.ID() == "slow" {
					release <- d
				} else if ok {
					d.Confirm()
				}
			})
		}})
		require.NoError(t, err)
		for _, n := range nodes[1:] {
			_, err := sharding.Start(n, sharding.Config[any]{Name: "desk", ProxyOnly: true})
			require.NoError(t, err)
		}
		p, err := delivery.NewEntityProducer[string](nodes[0].System(), "letters", s, delivery.EntityConfig{Max: 5, EntityMax: 3})
		require.NoError(t, err)
		for range 3 {
			require.NoError(t, p.TrySend("slow", "letter"))
		}
		require.ErrorIs(t, p.TrySend("slow", "letter"), delivery.ErrNoDemand)
		ctx := context.Background()
		waiting := make(chan error)
		go func() { waiting <- p.Send(ctx, "slow", "the fourth") }()
		for range 20 {
			require.NoError(t, p.SendConfirmed(ctx, "quick", "letter"))
		}
		(<-release).Confirm()
		require.NoError(t, <-waiting)
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		require.ErrorContains(t, p.Close(limited), "3 messages are not confirmed")
	})
}

// receiver is an actor without a state.
type receiver func(msg any)

func (r receiver) Receive(_ *actor.Context, msg any) { r(msg) }

func TestMistakesWithEntitiesAreErrors(t *testing.T) {
	inCluster(t, 0, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		sys := nodes[0].System()
		all := accounts(t, nodes, &record{})
		p, err := delivery.NewEntityProducer[int](sys, "p", all[0], delivery.EntityConfig{})
		require.NoError(t, err)
		require.ErrorContains(t, p.TrySend("", 1), "no id of an entity")
		for text, cfg := range map[string]delivery.EntityConfig{
			"Max is -1":       {Max: -1},
			"EntityMax is 20": {Max: 10, EntityMax: 20},
			"no Store":        {Durable: delivery.Durable{ID: "x"}},
			"id is empty":     {Durable: delivery.Durable{Store: persistence.NewMemory()}},
		} {
			_, err = delivery.NewEntityProducer[int](sys, "q", all[0], cfg)
			require.ErrorContains(t, err, text)
		}
		var none *sharding.Sharding[any]
		_, err = delivery.NewEntityProducer[int](sys, "q", none, delivery.EntityConfig{})
		require.ErrorContains(t, err, "no entities")
		_, err = delivery.Accept[int](sys, delivery.ConsumerConfig{Window: -1})
		require.ErrorContains(t, err, "Window is -1")

		ended := make(chan error, 1)
		w := &worker{name: "w", producer: p.PID(), record: &record{}, ended: func(m actor.Terminated) { ended <- m.Cause }}
		w.spawn(t, sys)
		require.ErrorIs(t, <-ended, delivery.ErrRefused, "it wasn't invited")
	})
}

// The invitation names the current producer as its sender, although an earlier one has sent it.
func TestAnInvitationOfAnEarlierProducerTakesNoMessagesOfAnotherEntity(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		o.send(p, "main", 1).Confirm()
		stale := core.Invite{Producer: 2, Flow: 1, Type: "int"}
		require.NoError(t, o.books.Ref("other").PID().Offer(stale, p.PID()))
		time.Sleep(time.Second)
		o.restartBook() // the other book would now be first in line
		o.send(p, "main", 2).Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntriesOf("other")
		o.requireEntries(1, 2)
	})
}
