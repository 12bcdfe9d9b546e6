package persistencetest_test

import (
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// The events of a cart have changed with every release. The guide on schema evolution is
// about these changes.

// What today's program stores.
type (
	cartEvent interface{ isCartEvent() }
	added     struct {
		SKU   string `msgpack:"Article"` // its name in the first release
		Count int
	}
	addressed struct{ Address string }
	paid      struct{ Cents int64 }
)

// What only earlier releases have stored.
type (
	checkedOutV1 struct {
		Address string
		Total   float64
	}
	paidV1 struct{ Total float64 }
)

func (added) isCartEvent()     {}
func (addressed) isCartEvent() {}
func (paid) isCartEvent()      {}

func registerCart(reg *codec.Registry) (*persistence.Adapters, error) {
	err := errors.Join(
		codec.Register[added](reg, "cart.Added.v1"),
		codec.Register[addressed](reg, "cart.Addressed.v1"),
		codec.Register[paid](reg, "cart.Paid.v2"),
		codec.Register[paidV1](reg, "cart.Paid.v1"),
		codec.Register[checkedOutV1](reg, "cart.CheckedOut.v1"),
	)
	if err != nil {
		return nil, err
	}
	return persistence.NewAdapters(reg,
		persistence.FromJournal("cart.Paid.v1", func(e paidV1) []cartEvent {
			return []cartEvent{inCents(e.Total)}
		}),
		persistence.FromJournal("cart.CheckedOut.v1", func(e checkedOutV1) []cartEvent {
			return []cartEvent{addressed{e.Address}, inCents(e.Total)}
		}),
		persistence.Drop("cart.Viewed.v1"),
	)
}

func inCents(total float64) paid { return paid{Cents: int64(math.Round(total * 100))} }

type cart struct {
	Articles int
	Address  string
	Cents    int64
}

type cartBehaviour struct {
	persistence.Effects[cart, cartEvent]
}

func (b cartBehaviour) Decide(_ cart, e cartEvent) persistence.Effect[cart, cartEvent] {
	return b.Persist(e).Then(func(ctx *actor.Context, c cart) { ctx.Reply(c) }) // events don't say what their answer is
}

func (cartBehaviour) Evolve(c cart, e cartEvent) cart {
	switch e := e.(type) {
	case added:
		c.Articles += e.Count
	case addressed:
		c.Address = e.Address
	case paid:
		c.Cents += e.Cents
	}
	return c
}

func TestAllStoredVersionsOfACartReplayToTheSameState(t *testing.T) {
	reg := codec.NewRegistry()
	adapters, err := registerCart(reg)
	require.NoError(t, err)
	samples := []cartEvent{added{SKU: "pen", Count: 2}, addressed{"1 Main Street"}, paid{1299}}
	var carts []cart
	for _, events := range persistencetest.Versions(t, "testdata/cart", reg, adapters, samples...) {
		carts = append(carts, persistencetest.Replay(cartBehaviour{}, events...))
	}
	today := cart{Articles: 2, Address: "1 Main Street", Cents: 1299}
	require.Equal(t, []cart{today, today, today}, carts)
}
