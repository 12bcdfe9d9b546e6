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
	// Replication is what the replicas tell each other.
	Replication struct {
		actor.MessageOf[Command]
		replicated.Message
	}
)

// Offered is the event: a bid that was taken.
type Offered struct {
	Bidder string
	Amount int
}

// Best is the state: the best bid, and how many there were.
type Best struct {
	Offered
	Bids int
}

// register names everything that travels between nodes or is stored.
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

// Decide takes every bid, because a replica can't know whether it is the best one anywhere.
func (a Auction) Decide(best Best, c Command) persistence.Effect[Best, Offered] {
	switch c := c.(type) {
	case Bid:
		return persistence.ReplyWith(a.Persist(Offered{c.Bidder, c.Amount}), c, func(best Best) Best { return best })
	case Show:
		return persistence.Reply(a.None(), c, best)
	}
	return a.Unhandled()
}

// Evolve keeps the best bid. Replicas see bids in different orders, so which of two equal ones
// wins must not depend on that: it is the first by name.
func (Auction) Evolve(best Best, e Offered, _ replicated.Origin) Best {
	if e.Amount > best.Amount || e.Amount == best.Amount && e.Bidder < best.Bidder {
		best.Offered = e
	}
	best.Bids++
	return best
}
