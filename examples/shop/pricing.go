package main

import "github.com/troupe-go/troupe/actor"

// pricingRole is the role of the nodes that run the pricing workers. Pricing is an example of
// stateless work that needs dedicated machines.
const pricingRole = "pricing"

type (
	// GetQuote asks for the total cost of an order, given the number of pieces and the unit price.
	GetQuote struct {
		actor.MessageOf[GetQuote]
		actor.Returns[Quote]
		Pieces, Price int64
	}
	// Quote is the amount to pay, in cents.
	Quote struct{ Total int64 }
)

type pricer struct{}

func newPricer() actor.Receiver[GetQuote] { return pricer{} }

// Receive replies with the total price, with a discount of 10 % for ten pieces or more.
func (pricer) Receive(ctx *actor.Context, q GetQuote) {
	total := q.Pieces * q.Price
	if q.Pieces >= 10 {
		total -= total / 10
	}
	actor.Reply(ctx, q, Quote{total})
}
