package carry

import (
	"context"

	"github.com/troupe-go/troupe/internal/wire"
)

// Key is the context key for the trace and the metadata. The value is a *[wire.Carried].
type Key struct{}

// In returns the trace and the metadata stored in ctx, or the zero value if there are none.
func In(ctx context.Context) wire.Carried {
	if c, _ := ctx.Value(Key{}).(*wire.Carried); c != nil {
		return *c
	}
	return wire.Carried{}
}

// Context adds a trace and metadata to a parent context. Messages that are sent with the Context
// carry both.
type Context struct {
	context.Context
	Carried wire.Carried
}

// Value returns a pointer to c.Carried for [Key], and the parent context's value for any other key.
func (c *Context) Value(key any) any {
	if key == (Key{}) {
		return &c.Carried
	}
	return c.Context.Value(key)
}
