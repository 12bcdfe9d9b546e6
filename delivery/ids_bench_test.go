package delivery_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// weighingJournal confirms appends at once, and keeps only their number of events and bytes.
type weighingJournal struct {
	persistence.Journal
	events, bytes atomic.Int64
}

func (j *weighingJournal) Submit(_ context.Context, _ string, _ actor.Epoch, events []persistence.Event, done func(error)) bool {
	for _, e := range events {
		j.events.Add(1)
		j.bytes.Add(int64(len(e.Name) + len(e.Payload)))
	}
	done(nil)
	return true
}

// BenchmarkToEventSourcedEntity shows what the id of a delivery costs: it counts only with RememberCommands.
func BenchmarkToEventSourcedEntity(b *testing.B) {
	for _, c := range []struct {
		name       string
		remembered int
	}{{"without-id", 0}, {"with-id", 100}} {
		b.Run(c.name, func(b *testing.B) {
			ctx, quiet, journal := context.Background(), zerolog.Nop(), &weighingJournal{Journal: persistence.NewMemory()}
			sys := testkit.Must(actor.NewSystem("bench", actor.Config{Logger: &quiet}))
			b.Cleanup(func() { _ = sys.Stop(ctx) })
			require.NoError(b, codec.RegisterAll(sys.Registry(), codec.Named[Payment]("shop.Payment.v1"), codec.Named[Paid]("shop.Paid.v1")))
			cl := testkit.Must(cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"}))
			accept := testkit.Must(delivery.AcceptAs(sys, delivery.ConsumerConfig{}, func(d delivery.Delivery[Payment]) Command { return Pay{Delivery: d} }))
			shops := testkit.Must(sharding.Start(cl, sharding.Config[Command]{
				Name: "shop", Options: []actor.SpawnOption{accept},
				New: func(e *sharding.Entity) actor.Receiver[Command] {
					return persistence.New(Shop{}, persistence.Config[Ledger]{ID: e.ID(), Journal: journal, Epoch: e.Epoch(), RememberCommands: c.remembered})
				},
			}))
			p := testkit.Must(delivery.NewEntityProducer[Payment](sys, "payments", shops, delivery.EntityConfig{}))
			require.NoError(b, p.SendConfirmed(ctx, "bakery", Payment{1}))
			b.ReportAllocs()
			for b.Loop() {
				if err := p.Send(ctx, "bakery", Payment{1}); err != nil {
					b.Fatal(err)
				}
			}
			require.NoError(b, p.Flush(ctx))
			b.ReportMetric(float64(journal.events.Load())/float64(b.N+1), "records/op")
			b.ReportMetric(float64(journal.bytes.Load())/float64(b.N+1), "stored-B/op")
		})
	}
}
