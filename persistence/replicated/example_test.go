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
	// Replication wraps the messages that replicas exchange, so that they are Commands.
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

// Decide stores every bid without comparing it, because this replica may not yet know the bids that
// other replicas have accepted.
func (a Auction) Decide(best Best, c Command) persistence.Effect[Best, Offered] {
	switch c := c.(type) {
	case Bid:
		return persistence.ReplyWith(a.Persist(Offered{c.Bidder, c.Amount}), c, func(best Best) Best { return best })
	case Show:
		return persistence.Reply(a.None(), c, best)
	}
	return a.Unhandled()
}

// Evolve keeps the best bid. It breaks ties by the bidder's name, because replicas may receive
// events in different orders and must still agree on the winner.
func (Auction) Evolve(best Best, e Offered, _ replicated.Origin) Best {
	if e.Amount > best.Amount || e.Amount == best.Amount && e.Bidder < best.Bidder {
		best.Bidder, best.Amount = e.Bidder, e.Amount
	}
	best.Bids++
	return best
}

// An auction has two replicas, which here run in one process. The first accepts a bid before the
// second has started, and the second then catches up.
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
		journal := persistence.NewMemory() // each replica has its own journal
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
