package main

import "github.com/troupe-go/troupe/actor"

// pricingRole is the role of the nodes that run pricers. Pricing stands for stateless work that
// needs machines of its own.
const pricingRole = "pricing"

type (
	// GetQuote asks what pieces cost together.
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

// Receive gives a discount of 10 % on ten pieces or more.
func (pricer) Receive(ctx *actor.Context, q GetQuote) {
	total := q.Pieces * q.Price
	if q.Pieces >= 10 {
		total -= total / 10
	}
	actor.Reply(ctx, q, Quote{total})
}
