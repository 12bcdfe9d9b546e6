package replicated_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
)

// Command is a message to an auction.
type Command interface{ isCommand() }

type (
	// Bid offers an amount. The answer is the best bid that this replica knows.
	Bid struct {
		actor.Returns[Best]
		Bidder string
		Amount int
	}
	// Show asks for the best bid.
	Show struct{ actor.Returns[Best] }
	// Replication is what the replicas tell each other.
	Replication struct{ replicated.Message }
	// Offered is the event.
	Offered struct {
		Bidder string
		Amount int
	}
	// Best is the state: the highest bid, and how many there were.
	Best struct {
		Bidder string
		Amount int
		Bids   int
	}
)

func (Bid) isCommand()         {}
func (Show) isCommand()        {}
func (Replication) isCommand() {}

func register(r *codec.Registry) error {
	return errors.Join(
		replicated.Register(r),
		codec.Register[Bid](r, "auction.Bid.v1"),
		codec.Register[Show](r, "auction.Show.v1"),
		codec.Register[Replication](r, "auction.Replication.v1"),
		codec.Register[Offered](r, "auction.Offered.v1"),
		codec.Register[Best](r, "auction.Best.v1"),
	)
}

// Auction is the behaviour of an auction.
type Auction struct {
	persistence.Effects[Best, Offered]
}

// Decide stores every bid: another replica may know a higher one, and each may be the best.
func (a Auction) Decide(best Best, c Command) persistence.Effect[Best, Offered] {
	switch c := c.(type) {
	case Bid:
		return persistence.ReplyWith(a.Persist(Offered{c.Bidder, c.Amount}), c, func(best Best) Best { return best })
	case Show:
		return persistence.Reply(a.None(), c, best)
	}
	return a.Unhandled()
}

// Evolve keeps the best bid. Of equal ones the same must win everywhere, so it compares the
// names, and not which came first.
func (Auction) Evolve(best Best, e Offered, _ replicated.Origin) Best {
	if e.Amount > best.Amount || e.Amount == best.Amount && e.Bidder < best.Bidder {
		best.Bidder, best.Amount = e.Bidder, e.Amount
	}
	best.Bids++
	return best
}

// An auction has a replica in two places. Here both are in one process, and the first takes a
// bid before the second exists.
func Example() {
	ctx, registry := context.Background(), codec.NewRegistry()
	if err := register(registry); err != nil {
		fmt.Println(err)
		return
	}
	sys, err := actor.NewSystem("auction", actor.Config{Registry: registry})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()
	start := func(replica, other string) (actor.Ref[Command], error) {
		journal := persistence.NewMemory() // each place has its own
		return actor.SpawnTyped(sys, replica, func() actor.Receiver[Command] {
			return replicated.New(Auction{}, replicated.Config[Best, Command]{
				Replica: replica, Others: []string{other},
				Ref: func(replica string) actor.Ref[Command] {
					return actor.Narrow[Command](sys.RefAt("", "/user/"+replica))
				},
				Message: func(m replicated.Message) Command { return Replication{m} },
				Store:   persistence.Config[replicated.State[Best]]{ID: "auction/1@" + replica, Journal: journal},
			})
		})
	}
	eu, err := start("eu", "us")
	if err == nil {
		_, err = actor.Ask(ctx, eu, Bid{Bidder: "ada", Amount: 5})
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	us, err := start("us", "eu")
	for best := (Best{}); err == nil && best.Bids < 1; {
		best, err = actor.Ask(ctx, us, Show{})
		if best.Bids == 1 {
			fmt.Println(best.Bidder, best.Amount)
		}
	}
	fmt.Println(err)
	// Output:
	// ada 5
	// <nil>
}
