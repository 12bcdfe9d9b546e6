package main

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// CustomerCommand is a request to the account of one customer.
	CustomerCommand interface {
		actor.Protocol[CustomerCommand]
	}

	// Book adds a paid order to the customer's account. Repeating it has no further effect.
	Book struct {
		actor.MessageOf[CustomerCommand]
		actor.Returns[Summary]
		Order    string
		Purchase Purchase
	}
	// Cancel removes an order from the account, if it was booked. Any later Book for that order is
	// refused.
	Cancel struct {
		actor.MessageOf[CustomerCommand]
		actor.Returns[Summary]
		Order string
	}
	// GetSummary asks for the totals of the customer's purchases.
	GetSummary struct {
		actor.MessageOf[CustomerCommand]
		actor.Returns[Summary]
	}
)

type (
	// CustomerEvent is a stored change of a customer's account.
	CustomerEvent interface{ customerEvent() }

	// Booked records a customer's purchase.
	Booked struct {
		Order    string
		Purchase Purchase
	}
	// Cancelled records that an order has failed. Purchase is zero unless the order had been
	// booked.
	Cancelled struct {
		Order    string
		Purchase Purchase
	}
)

func (Booked) customerEvent()    {}
func (Cancelled) customerEvent() {}

type (
	// Customer is the state of a customer's account.
	Customer struct {
		Summary   Summary
		Purchases map[string]Purchase // purchase for each order id; zero if cancelled
	}
	// Summary holds the total pieces that a customer has bought, and the cents spent.
	Summary struct {
		Pieces int64 `json:"pieces"`
		Spent  int64 `json:"spent"`
	}
	// Purchase holds the product, quantity and total price of one order.
	Purchase struct {
		Product       string
		Pieces, Total int64
	}
)

// Customers is the behaviour of every account.
type Customers struct {
	persistence.Effects[Customer, CustomerEvent]
}

// InitialState returns the account before the first event.
func (Customers) InitialState() Customer { return Customer{Purchases: map[string]Purchase{}} }

// Decide turns a command into events, or refuses it.
func (cs Customers) Decide(customer Customer, command CustomerCommand) persistence.Effect[Customer, CustomerEvent] {
	switch c := command.(type) {
	case Book:
		switch p, known := customer.Purchases[c.Order]; {
		case known && p == Purchase{}:
			return cs.Refuse(errTooLate)
		case known:
			return persistence.Reply(cs.None(), c, customer.Summary)
		}
		return persistence.ReplyWith(cs.Persist(Booked{c.Order, c.Purchase}), c, summaryOf)
	case Cancel:
		p, known := customer.Purchases[c.Order]
		if known && p == (Purchase{}) {
			return persistence.Reply(cs.None(), c, customer.Summary)
		}
		return persistence.ReplyWith(cs.Persist(Cancelled{c.Order, p}), c, summaryOf)
	case GetSummary:
		return persistence.Reply(cs.None(), c, customer.Summary)
	}
	return cs.Unhandled()
}

func summaryOf(customer Customer) Summary { return customer.Summary }

// Evolve applies a new event, or one that is replayed during recovery.
func (Customers) Evolve(customer Customer, event CustomerEvent) Customer {
	switch e := event.(type) {
	case Booked:
		customer.Summary.Pieces += e.Purchase.Pieces
		customer.Summary.Spent += e.Purchase.Total
		customer.Purchases[e.Order] = e.Purchase
	case Cancelled:
		customer.Summary.Pieces -= e.Purchase.Pieces
		customer.Summary.Spent -= e.Purchase.Total
		customer.Purchases[e.Order] = Purchase{}
	}
	return customer
}
