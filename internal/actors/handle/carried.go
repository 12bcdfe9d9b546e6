package handle

import (
	"context"

	"github.com/troupe-go/troupe/internal/wire"
)

// CarriedKey is the context key for the trace and the metadata. The value is a *[wire.Carried].
type CarriedKey struct{}

// CarriedIn returns the trace and the metadata stored in ctx, or the zero value if there are none.
func CarriedIn(ctx context.Context) wire.Carried {
	if c, _ := ctx.Value(CarriedKey{}).(*wire.Carried); c != nil {
		return *c
	}
	return wire.Carried{}
}

// CarryingContext adds a trace and metadata to a parent context. Messages that are sent with it
// carry both.
type CarryingContext struct {
	context.Context
	Carried wire.Carried
}

// Value returns a pointer to c.Carried for [CarriedKey], and the parent context's value for any
// other key.
func (c *CarryingContext) Value(key any) any {
	if key == (CarriedKey{}) {
		return &c.Carried
	}
	return c.Context.Value(key)
}
