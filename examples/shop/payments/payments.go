// Package payments defines the interface of the shop's payment provider, and an in-memory mock. An
// HTTP server and client let several nodes share one mock.
package payments

import (
	"context"
	"errors"
)

// Provider charges and refunds customers. Both methods are idempotent. After an error other than
// [ErrDeclined], the call is in doubt: it may have taken effect, or may do so later.
type Provider interface {
	// Charge collects an amount from the customer, at most once for each idempotency key.
	Charge(ctx context.Context, c Charge) error
	// Refund pays back the charge with the key r.Key. If that charge arrives only later, it is
	// declined.
	Refund(ctx context.Context, r Refund) error
}

// Charge is a request to collect an amount in cents. Key is the idempotency key.
type Charge struct {
	Key    string `json:"key"`
	Order  string `json:"order"`
	Amount int64  `json:"amount"`
}

// Refund is a request to pay back the charge whose idempotency key is Key.
type Refund struct {
	Key string `json:"key"`
}

// ErrDeclined means that nothing was charged, and that a retry would be declined too.
var ErrDeclined = errors.New("the payment is declined")
