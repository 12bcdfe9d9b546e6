package main

import (
	"context"
	"database/sql"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/shop/payments"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

// shop holds the replaceable parts of the service. Flags and tests replace the payment provider.
// The other fields exist only so that flaws.go can inject bugs; in your own service, use their
// values directly in setup.
type shop struct {
	provider payments.Provider

	stockConfig troupe.EntityConfig[Stock, StockCommand]
	wrapStock   func(Stocks) stockBehaviour
	steps       func(checkout) []saga.Step[Order]
	project     func(n *troupe.Node, name string, of sharding.Region, handle sqlHandler,
		cfg ...troupe.ProjectionConfig) (actor.Ref[projection.Command], error)
}

type sqlHandler = func(context.Context, *sql.Tx, []projection.Event) error

func newShop(provider payments.Provider) *shop {
	return &shop{
		provider:    provider,
		stockConfig: stockConfig(),
		wrapStock:   func(s Stocks) stockBehaviour { return s },
		steps:       checkout.steps,
		project:     troupe.SQLProjection,
	}
}
