package main

import (
	"errors"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// StockCommand is a request to the stock of one product.
	StockCommand interface{ actor.Protocol[StockCommand] }

	// Deliver adds pieces to the stock and sets the unit price. Key identifies the delivery, so
	// that a retry isn't counted twice.
	Deliver struct {
		actor.MessageOf[StockCommand]
		actor.Returns[Level]
		Key           string
		Pieces, Price int64
	}
	// Reserve sets pieces aside for an order. Repeating it returns the same reservation.
	Reserve struct {
		actor.MessageOf[StockCommand]
		actor.Returns[Reservation]
		Order  string
		Pieces int64
	}
	// Release returns an order's reserved pieces, if any, to the stock. Any later Reserve for that
	// order is refused.
	Release struct {
		actor.MessageOf[StockCommand]
		actor.Returns[Level]
		Order string
	}
	// GetLevel asks for the product's stock level and price.
	GetLevel struct {
		actor.MessageOf[StockCommand]
		actor.Returns[Level]
	}
)

// CommandID makes the entity deduplicate deliveries.
func (d Deliver) CommandID() persistence.CommandID { return persistence.CommandID{Key: d.Key} }

type (
	// StockEvent is a stored change of a product's stock.
	StockEvent interface{ stockEvent() }

	// Delivered records that pieces were added to the stock, and the new unit price.
	Delivered struct{ Pieces, Price int64 }
	// Reserved records that pieces were set aside for an order, and their unit price.
	Reserved struct {
		Order         string
		Pieces, Price int64
	}
	// Released records that an order has failed, which frees any pieces reserved for it.
	Released struct{ Order string }
)

func (Delivered) stockEvent() {}
func (Reserved) stockEvent()  {}
func (Released) stockEvent()  {}

type (
	// Stock is the state of one product's entity.
	Stock struct {
		Level        Level
		Reservations map[string]Reservation // reservation for each order id
	}
	// Level is a product's stock level as clients see it: the unit price in cents, the pieces
	// delivered in total, and the pieces still available.
	Level struct {
		Product   string `json:"product"`
		Price     int64  `json:"price"`
		Delivered int64  `json:"delivered"`
		Available int64  `json:"available"`
	}
	// Reservation holds the number and unit price of the pieces set aside for one order.
	Reservation struct {
		Pieces, Price int64
		Released      bool
	}
)

var (
	errSoldOut = errors.New("sold out")
	errTooLate = errors.New("the order has been cancelled")
)

func stockConfig() (c troupe.EntityConfig[Stock, StockCommand]) {
	c.Persistence.VerifyOwner = true // prevents stale replies from a partitioned node that stops too late
	return c
}

type (
	stockBehaviour = persistence.Behaviour[Stock, StockCommand, StockEvent]
	stockEffect    = persistence.Effect[Stock, StockEvent]
)

// Stocks is the behaviour of one product's stock.
type Stocks struct {
	persistence.Effects[Stock, StockEvent]
	product string
	updates *troupe.TopicRef[Update]
}

// InitialState returns the stock before the first event.
func (s Stocks) InitialState() Stock {
	return Stock{Level: Level{Product: s.product}, Reservations: map[string]Reservation{}}
}

// Decide turns a command into events, or refuses it. Replies are sent after the events are stored.
func (s Stocks) Decide(stock Stock, command StockCommand) stockEffect {
	switch c := command.(type) {
	case Deliver:
		return persistence.ReplyWith(s.change(Delivered{c.Pieces, c.Price}), c, levelOf)
	case Reserve:
		switch r, known := stock.Reservations[c.Order]; {
		case r.Released: // this Reserve was delayed, and arrived after the order's Release
			return s.Refuse(errTooLate)
		case known:
			return persistence.Reply(s.None(), c, r)
		case c.Pieces > stock.Level.Available:
			return s.Refuse(errSoldOut)
		}
		r := Reservation{Pieces: c.Pieces, Price: stock.Level.Price}
		return persistence.Reply(s.change(Reserved{c.Order, r.Pieces, r.Price}), c, r)
	case Release:
		if stock.Reservations[c.Order].Released {
			return persistence.Reply(s.None(), c, stock.Level)
		}
		return persistence.ReplyWith(s.change(Released{c.Order}), c, levelOf)
	case GetLevel:
		return persistence.Reply(s.None(), c, stock.Level)
	}
	return s.Unhandled()
}

func levelOf(stock Stock) Level { return stock.Level }

// change returns an effect that stores e and then publishes the new stock level.
func (s Stocks) change(e StockEvent) stockEffect {
	return s.Persist(e).Then(func(ctx *actor.Context, stock Stock) { publish(ctx, s.updates, Update{Stock: &stock.Level}) })
}

// Evolve applies a new event, or one that is replayed during recovery.
func (Stocks) Evolve(stock Stock, event StockEvent) Stock {
	switch e := event.(type) {
	case Delivered:
		stock.Level.Price = e.Price
		stock.Level.Delivered += e.Pieces
		stock.Level.Available += e.Pieces
	case Reserved:
		stock.Level.Available -= e.Pieces
		stock.Reservations[e.Order] = Reservation{Pieces: e.Pieces, Price: e.Price}
	case Released:
		stock.Level.Available += stock.Reservations[e.Order].Pieces
		stock.Reservations[e.Order] = Reservation{Released: true}
	}
	return stock
}
