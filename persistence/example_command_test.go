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
	// Buy is a command that its sender retries until it receives a reply. The reply is the number
	// of tickets sold.
	Buy struct {
		actor.Returns[int]
		Key string
	}
	// Sold is an event.
	Sold struct{}
	// Tickets sells tickets.
	Tickets struct{ persistence.Effects[int, Sold] }
)

// CommandID returns the same value for each attempt.
func (b Buy) CommandID() persistence.CommandID { return persistence.CommandID{Key: b.Key} }

// Decide sells a ticket.
func (t Tickets) Decide(_ int, b Buy) persistence.Effect[int, Sold] {
	return persistence.ReplyWith(t.Persist(Sold{}), b, func(sold int) int { return sold })
}

// Evolve counts the tickets.
func (Tickets) Evolve(sold int, _ Sold) int { return sold + 1 }

// A retried command takes effect only once, and receives the same reply as the first attempt.
func ExampleIdentified() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("box-office", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	_ = codec.Register[Sold](sys.Registry(), "tickets.Sold.v1") // the name is valid, so no error
	tickets, err := actor.SpawnTyped(sys, "tickets", func() actor.Receiver[Buy] {
		return persistence.New(Tickets{}, persistence.Config[int]{ID: "tickets/1", Journal: persistence.NewMemory()})
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, key := range []string{"ada-1", "ada-1", "bert-1"} {
		fmt.Println(actor.Ask(ctx, tickets, Buy{Key: key}))
	}
	// Output:
	// 1 <nil>
	// 1 <nil>
	// 2 <nil>
}
