package main

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/shop/payments"
	"github.com/troupe-go/troupe/saga"
)

// Order is the state of a checkout saga. The steps fill in Price and Total, in cents.
type Order struct {
	Customer string `json:"customer"`
	Product  string `json:"product"`
	Pieces   int64  `json:"pieces"`
	Price    int64  `json:"price"`
	Total    int64  `json:"total"`
}

// checkout holds the dependencies of the saga's steps.
type checkout struct {
	stock     *troupe.Entities[StockCommand]
	customers *troupe.Entities[CustomerCommand]
	pricing   actor.Ref[GetQuote]
	provider  payments.Provider
}

// checkoutConfig returns the saga's configuration. An order is abandoned after 30 s, which is long
// enough to survive the loss of a node.
func checkoutConfig() saga.Config[Order] { return saga.Config[Order]{Deadline: 30 * time.Second} }

func (c checkout) steps() []saga.Step[Order] {
	// The saga's deadline stops the retries of the Do functions. Compensations are limited only by
	// Attempts: after more than an hour of failures, the saga is parked for an operator.
	const timeout = 3 * time.Second
	retry := saga.Retry{Attempts: 1000, Backoff: actor.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}}
	return []saga.Step[Order]{
		{Name: "reserve", Do: c.reserve, Compensate: c.release, Timeout: timeout, Retry: retry},
		{Name: "quote", Do: c.quote, Timeout: timeout, Retry: retry},
		{Name: "charge", Do: c.charge, Compensate: c.refund, Timeout: timeout, Retry: retry},
		{Name: "book", Do: c.book, Compensate: c.cancel, Timeout: timeout, Retry: retry},
	}
}

func (c checkout) reserve(ctx context.Context, call saga.Call, o *Order) error {
	r, err := actor.Call(ctx, c.stock.Ref(o.Product), Reserve{Order: call.ID, Pieces: o.Pieces})
	o.Price = r.Price
	return classify(err)
}

func (c checkout) release(ctx context.Context, call saga.Call, o *Order) error {
	_, err := actor.Call(ctx, c.stock.Ref(o.Product), Release{Order: call.ID})
	return err
}

func (c checkout) quote(ctx context.Context, _ saga.Call, o *Order) error {
	q, err := actor.Call(ctx, c.pricing, GetQuote{Pieces: o.Pieces, Price: o.Price})
	o.Total = q.Total
	return err
}

// charge collects the payment. It uses the same idempotency key in every attempt, so a retry after
// a lost response doesn't charge the customer again.
func (c checkout) charge(ctx context.Context, call saga.Call, o *Order) error {
	return classify(c.provider.Charge(ctx, payments.Charge{Key: call.Key, Order: call.ID, Amount: o.Total}))
}

func (c checkout) refund(ctx context.Context, call saga.Call, _ *Order) error {
	return c.provider.Refund(ctx, payments.Refund{Key: call.ActionKey})
}

func (c checkout) book(ctx context.Context, call saga.Call, o *Order) error {
	_, err := actor.Call(ctx, c.customers.Ref(o.Customer), Book{Order: call.ID, Purchase: Purchase{o.Product, o.Pieces, o.Total}})
	return classify(err)
}

func (c checkout) cancel(ctx context.Context, call saga.Call, o *Order) error {
	_, err := actor.Call(ctx, c.customers.Ref(o.Customer), Cancel{Order: call.ID})
	return err
}

// classify marks err as permanent if the order is sold out, cancelled or declined. The saga retries
// every other error.
func classify(err error) error {
	if errors.Is(err, errSoldOut) || errors.Is(err, errTooLate) || errors.Is(err, payments.ErrDeclined) {
		return saga.Permanent(err)
	}
	return err
}
