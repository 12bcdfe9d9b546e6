package delivery_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// forgetfulShop stores payments like a Shop, and stops instead of confirming them.
type forgetfulShop struct {
	Shop
	total *atomic.Int64
}

func (s forgetfulShop) Decide(_ Ledger, msg Command) persistence.Effect[Ledger, Paid] {
	return s.Persist(Paid(msg.(Pay).Message)).Then(func(ctx *actor.Context, l Ledger) {
		s.total.Store(int64(l.Cents))
		ctx.Stop(ctx.Self())
	})
}

func TestATypedEntityRecognisesAndConfirmsADuplicate(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl, store, total := w.Start("a:1")[0], persistence.NewMemory(), new(atomic.Int64)
		sys := cl.System()
		require.NoError(t, codec.RegisterAll(sys.Registry(), codec.Named[Payment]("payment"), codec.Named[Paid]("paid")))
		_, err := delivery.AcceptAs[Payment, Command](sys, delivery.ConsumerConfig{}, nil)
		require.ErrorContains(t, err, "is nil")
		accept := testkit.Must(delivery.AcceptAs(sys, delivery.ConsumerConfig{}, func(d delivery.Delivery[Payment]) Command { return Pay{Delivery: d} }))
		shops := testkit.Must(sharding.Start(cl, sharding.Config[Command]{
			Name: "shop", Options: []actor.SpawnOption{accept},
			New: func(e *sharding.Entity) actor.Receiver[Command] {
				return persistence.New(forgetfulShop{total: total}, persistence.Config[Ledger]{ID: e.ID(), Journal: store, Epoch: e.Epoch(), RememberCommands: 10})
			},
		}))
		p := testkit.Must(delivery.NewEntityProducer[Payment](sys, "payments", shops, delivery.EntityConfig{Durable: delivery.Durable{ID: "till", Store: store}}))
		require.NoError(t, p.Send(t.Context(), "bakery", Payment{Cents: 250}))
		require.NoError(t, p.Send(t.Context(), "bakery", Payment{Cents: 120}))
		time.Sleep(time.Minute)
		require.NoError(t, p.Close(t.Context()))
		require.EqualValues(t, 370, total.Load())
	})
}

// holder passes its deliveries on without confirming them.
type holder struct{ to actor.PID }

func (h holder) Receive(_ *actor.Context, d any) { h.to.Tell(d) }

func TestAStalledProducerIsReportedUntilItMakesProgressOrEnds(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl := w.Start("a:1")[0]
		sys, probe := cl.System(), testkit.NewProbe(t, cl.System())
		faultsAfter := func(d time.Duration) []component.Fault {
			time.Sleep(d)
			return component.FaultsOf(sys).Faults(component.DeliveryStalled)
		}
		holders := testkit.Must(sharding.Start(cl, sharding.Config[any]{
			Name: "holder", PassivateAfter: time.Hour, Options: []actor.SpawnOption{testkit.Must(delivery.Accept[int](sys, delivery.ConsumerConfig{}))},
			New: func(*sharding.Entity) actor.Receiver[any] { return holder{probe.PID()} },
		}))
		p := testkit.Must(delivery.NewEntityProducer[int](sys, "numbers", holders, delivery.EntityConfig{}))
		require.NoError(t, p.Send(t.Context(), "slow", 1))
		first := testkit.ExpectAs[delivery.Delivery[int]](probe)
		require.Empty(t, faultsAfter(50*time.Second))
		faults := faultsAfter(30 * time.Second)
		require.Len(t, faults, 1)
		require.Equal(t, "/user/numbers", faults[0].Name)
		require.Contains(t, faults[0].Reason, `entity "slow" hasn't confirmed a message`)

		require.NoError(t, p.Send(t.Context(), "slow", 2))
		first.Confirm()
		require.Empty(t, faultsAfter(20*time.Second))
		require.Len(t, faultsAfter(time.Minute), 1)
		sys.StopActor(p.PID())
		require.Empty(t, faultsAfter(time.Second))
	})
}
