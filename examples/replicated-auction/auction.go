package main

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
)

// Command is a message to a replica of the auction.
type Command interface{ actor.Protocol[Command] }

type (
	// Bid offers an amount. The answer is the best bid that the replica knows.
	Bid struct {
		actor.MessageOf[Command]
		actor.Returns[Best]
		Bidder string
		Amount int
	}
	// Show asks for the best bid.
	Show struct {
		actor.MessageOf[Command]
		actor.Returns[Best]
	}
	// Replication wraps the messages with which the replicas exchange their events.
	Replication struct {
		actor.MessageOf[Command]
		replicated.Message
	}
)

// Offered is the event that records an accepted bid.
type Offered struct {
	Bidder string
	Amount int
}

// Best is the state of the auction: the highest bid, and the total number of bids.
type Best struct {
	Offered
	Bids int
}

// register assigns wire names to the types that are stored or sent between nodes.
func register(r *codec.Registry) error {
	return codec.RegisterAll(r,
		replicated.Register,
		codec.Named[Replication]("auction.Replication.v1"),
		codec.Named[Offered]("auction.Offered.v1"),
	)
}

// Auction is the behaviour of every replica.
type Auction struct {
	persistence.Effects[Best, Offered]
}

// Decide accepts every bid, because a replica may not yet know the bids made in other zones.
func (a Auction) Decide(best Best, c Command) persistence.Effect[Best, Offered] {
	switch c := c.(type) {
	case Bid:
		return persistence.ReplyWith(a.Persist(Offered{c.Bidder, c.Amount}), c, func(best Best) Best { return best })
	case Show:
		return persistence.Reply(a.None(), c, best)
	}
	return a.Unhandled()
}

// Evolve keeps the highest bid. Replicas receive bids in different orders and must still agree, so
// a tie is won by the bidder whose name sorts first.
func (Auction) Evolve(best Best, e Offered, _ replicated.Origin) Best {
	if e.Amount > best.Amount || e.Amount == best.Amount && e.Bidder < best.Bidder {
		best.Offered = e
	}
	best.Bids++
	return best
}
