package delivery_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

type (
	// Payment is the message that the producer sends to a shop.
	Payment struct{ Cents int }
	// Paid is the event that a shop stores for each payment.
	Paid struct{ Cents int }
	// Ledger is the state of a shop.
	Ledger struct{ Cents int }
)

// Command is the protocol of a shop.
type Command interface{ actor.Protocol[Command] }

// Pay is the command in which a payment arrives.
type Pay struct {
	actor.MessageOf[Command]
	delivery.Delivery[Payment]
}

// Shop is an event-sourced entity.
type Shop struct {
	persistence.Effects[Ledger, Paid]
}

// Decide stores a payment and then confirms its delivery. Redelivered payments are filtered out
// before they reach Decide.
func (s Shop) Decide(_ Ledger, msg Command) persistence.Effect[Ledger, Paid] {
	d, ok := msg.(Pay)
	if !ok {
		return s.Unhandled()
	}
	return s.Persist(Paid(d.Message)).Then(func(*actor.Context, Ledger) { d.Confirm() })
}

// Evolve adds a payment.
func (Shop) Evolve(l Ledger, e Paid) Ledger { return Ledger{l.Cents + e.Cents} }

// A durable producer keeps each payment in its store until the receiving shop has stored and
// confirmed it.
func ExampleEntityProducer() {
	quiet := zerolog.Nop()
	registry := codec.NewRegistry()
	_ = codec.Register[Payment](registry, "shop.Payment.v1") // the names are valid, so no error
	_ = codec.Register[Paid](registry, "shop.Paid.v1")
	sys, err := actor.NewSystem("shops", actor.Config{Logger: &quiet, Registry: registry})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, store := context.Background(), persistence.NewMemory() // in production PostgreSQL or SQLite
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Leave(ctx)

	accept, err := delivery.AcceptAs(sys, delivery.ConsumerConfig{}, func(d delivery.Delivery[Payment]) Command {
		return Pay{Delivery: d}
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	shops, err := sharding.Start(cl, sharding.Config[Command]{
		Name: "shop", Options: []actor.SpawnOption{accept},
		New: func(e *sharding.Entity) actor.Receiver[Command] {
			return persistence.New(Shop{}, persistence.Config[Ledger]{
				ID: "shop/" + e.ID(), Journal: store, Epoch: e.Epoch(),
				RememberCommands: 100,
			})
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	payments, err := delivery.NewEntityProducer[Payment](sys, "payments", shops, delivery.EntityConfig{
		Durable: delivery.Durable{ID: "payments/till-1", Store: store},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(payments.Send(ctx, "bakery", Payment{Cents: 250})) // returns once it is stored
	fmt.Println(payments.SendConfirmed(ctx, "bakery", Payment{Cents: 120}))
	fmt.Println(payments.Close(ctx))
	// Output:
	// <nil>
	// <nil>
	// <nil>
}
