package main

import (
	"errors"
	"maps"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

type (
	// Command is a request to a cart: [Add] or [Order].
	Command interface{ actor.Protocol[Command] }
	// Add puts pieces of an article into the cart.
	Add struct {
		actor.MessageOf[Command]
		actor.Returns[Cart]
		Article string
		Pieces  int
	}
	// Order buys what is in the cart and empties it. The answer says where the event is.
	Order struct {
		actor.MessageOf[Command]
		actor.Returns[persistence.Position]
	}
	// Event is what is stored of a cart: [Added] or [Ordered].
	Event interface{ isEvent() }
	// Added says that pieces of an article were put into the cart.
	Added struct {
		Article string
		Pieces  int
	}
	// Ordered says that the contents were bought.
	Ordered struct{ Contents Cart }
	// Cart is the state: the number of pieces by article.
	Cart map[string]int
)

func (Added) isEvent()   {}
func (Ordered) isEvent() {}

var errNothing = errors.New("there is nothing to add or to order")

// messages names everything that travels between nodes or is stored.
func messages() []codec.Registration {
	return []codec.Registration{
		projection.Register,
		troupe.Named[Add]("shop.Add.v1"),
		troupe.Named[Order]("shop.Order.v1"),
		troupe.Named[Cart]("shop.Cart.v1"),
		troupe.Named[persistence.Position]("shop.Position.v1"),
		troupe.Named[Added]("shop.Added.v1"),
		troupe.Named[Ordered]("shop.Ordered.v1"),
		troupe.NamedError("shop.Nothing.v1", errNothing),
	}
}

// Carts is the behaviour of every cart.
type Carts struct {
	persistence.Effects[Cart, Event]
}

// InitialState is an empty cart.
func (Carts) InitialState() Cart { return Cart{} }

// Decide turns a command into events, or refuses it.
func (c Carts) Decide(cart Cart, m Command) persistence.Effect[Cart, Event] {
	switch m := m.(type) {
	case Add:
		if m.Article == "" || m.Pieces < 1 {
			return c.Refuse(errNothing)
		}
		return persistence.ReplyWith(c.Persist(Added{m.Article, m.Pieces}), m, func(cart Cart) Cart { return cart })
	case Order:
		if len(cart) == 0 {
			return c.Refuse(errNothing)
		}
		return persistence.ReplyAt(c.Persist(Ordered{cart}), m, func(_ Cart, at persistence.Position) persistence.Position { return at })
	}
	return c.Unhandled()
}

// Evolve applies an event. It leaves the old map as it is, because answers contain it.
func (Carts) Evolve(cart Cart, e Event) Cart {
	if e, ok := e.(Added); ok {
		cart = maps.Clone(cart)
		cart[e.Article] += e.Pieces
		return cart
	}
	return Cart{} // ordered
}
