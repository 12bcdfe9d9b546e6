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
