package provisional

import (
	"context"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// Claim lets an actor undo the claim of its persistence id if it stops without having stored
// anything. The zero value is ready for use. It is safe for concurrent use.
type Claim struct{ remove atomic.Pointer[func()] }

type key struct{}

// With returns a context that carries c.
func With(ctx context.Context, c *Claim) context.Context { return ending.WithValue(ctx, key{}, c) }

// OnRelease registers remove to be called if the actor whose [Claim] is in ctx stops without having
// stored anything. It does nothing if ctx has no Claim or remove is nil. remove must not block.
func OnRelease(ctx context.Context, remove func()) {
	if c, ok := ctx.Value(key{}).(*Claim); ok && remove != nil {
		c.remove.Store(&remove)
	}
}

// Keep makes the claim permanent. Call it before the first append, which may reach the store after
// the actor has stopped.
func (c *Claim) Keep() { c.remove.Store(nil) }

// Release calls the function that was registered with [OnRelease], at most once. The actor must not
// write to the journal afterwards.
func (c *Claim) Release() {
	if remove := c.remove.Swap(nil); remove != nil {
		(*remove)()
	}
}
