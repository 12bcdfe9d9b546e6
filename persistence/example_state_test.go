package persistence_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// Preferences are the state of a customer.
	Preferences struct {
		Language   string
		Newsletter bool
	}
	// Choose is a command that is answered with the preferences.
	Choose struct {
		actor.Returns[Preferences]
		Wanted Preferences
	}
)

// Customer is a durable state, because only the latest preferences matter, not their history.
type Customer struct {
	persistence.StateEffects[Preferences]
}

// Decide stores the preferences if they have changed, and replies with them.
func (c Customer) Decide(now Preferences, m Choose) persistence.Effect[Preferences, Preferences] {
	if m.Wanted == now {
		return persistence.Reply(c.None(), m, now)
	}
	return persistence.Reply(c.Persist(m.Wanted), m, m.Wanted)
}

// Each change of a durable state is stored with a revision number. Other components can read the
// changes from the journal.
func ExampleNewState() {
	quiet := zerolog.Nop()
	registry := codec.NewRegistry()
	if err := codec.Register[Preferences](registry, "shop.Preferences.v1"); err != nil {
		fmt.Println(err)
		return
	}
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet, Registry: registry})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()

	journal := persistence.NewMemory()
	customer, err := actor.SpawnTyped(sys, "ada", func() actor.Receiver[Choose] {
		return persistence.NewState(Customer{}, persistence.Config[Preferences]{ID: "customer/ada", Journal: journal})
	})
	fmt.Println(err)
	fmt.Println(actor.Ask(ctx, customer, Choose{Wanted: Preferences{Language: "fr"}}))
	fmt.Println(actor.Ask(ctx, customer, Choose{Wanted: Preferences{Language: "fr", Newsletter: true}}))
	for e, err := range journal.Events(ctx, persistence.Filter{Kind: "customer"}.Part(0, 1), persistence.Offset{}) {
		fmt.Println(e.PersistenceID, "revision", e.Seq, err)
	}
	// Output:
	// <nil>
	// {fr false} <nil>
	// {fr true} <nil>
	// customer/ada revision 1 <nil>
	// customer/ada revision 2 <nil>
}
