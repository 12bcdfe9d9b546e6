package prefetch

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// Request describes the data that a recovery will read after its claim, and holds that data once
// the store has prefetched it.
type Request struct {
	// Snapshot is true if the recovery loads the newest snapshot, and replays only the later
	// events.
	Snapshot bool
	// LastOnly is true if the recovery replays only the last event.
	LastOnly bool
	// WithPrevious, together with LastOnly, means that the recovery reads the last two events
	// instead of one.
	WithPrevious bool

	mu     sync.Mutex
	result any
}

type key struct{}

// With returns a context that carries r.
func With(ctx context.Context, r *Request) context.Context { return ending.WithValue(ctx, key{}, r) }

// From returns the request in ctx, or nil.
func From(ctx context.Context) *Request {
	r, _ := ctx.Value(key{}).(*Request)
	return r
}

// Put stores the prefetched data, replacing any earlier result. Each store uses its own type for
// it.
func (r *Request) Put(result any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result = result
}

func (r *Request) get() any {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.result
}

// Discard drops the prefetched data in ctx, if there is any.
func Discard(ctx context.Context) {
	if r := From(ctx); r != nil {
		r.Put(nil)
	}
}

// Result returns the prefetched data in ctx, and reports whether it exists and has type T.
func Result[T any](ctx context.Context) (result T, ok bool) {
	if r := From(ctx); r != nil {
		result, ok = r.get().(T)
	}
	return result, ok
}
