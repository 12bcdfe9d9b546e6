package carry

import (
	"context"

	"github.com/troupe-go/troupe/internal/wire"
)

// Key is the key under which a context has a *[wire.Carried] as a value.
type Key struct{}

// In returns what the messages carry that are sent with a context.
func In(ctx context.Context) wire.Carried {
	if c, _ := ctx.Value(Key{}).(*wire.Carried); c != nil {
		return *c
	}
	return wire.Carried{}
}

// Context is a context whose messages carry something.
type Context struct {
	context.Context
	Carried wire.Carried
}

// Value answers to [Key].
func (c *Context) Value(key any) any {
	if key == (Key{}) {
		return &c.Carried
	}
	return c.Context.Value(key)
}

// CarrierKey is the key under which an actor.Context has a [Carrier] as a value.
type CarrierKey struct{}

// Carrier has what an actor passes on from the message that it handles. The methods belong to the actor's turn.
type Carrier interface {
	Carried() wire.Carried
	// SetCarried is like actor.Context.SetTrace.
	SetCarried(wire.Carried)
}

// CarrierOf returns the Carrier of an actor.Context.
func CarrierOf(turn context.Context) Carrier { return turn.Value(CarrierKey{}).(Carrier) }

// FromTurn returns msg with all that the current message of an actor.Context carries.
func FromTurn(turn context.Context, msg any) any { return CarrierOf(turn).Carried().On(msg) }
