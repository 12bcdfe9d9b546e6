package prefetch

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// Request says what a recovery reads after its claim, and holds what a store has read for it.
type Request struct {
	// Snapshot says that the recovery loads the newest snapshot, and replays only the later events.
	Snapshot bool
	// LastOnly says that the recovery replays only the last event.
	LastOnly bool
	// WithPrevious extends LastOnly to the last two events.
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

// Put replaces the result. Each store has its own type of result.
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

// Discard drops the result in ctx, if there is one.
func Discard(ctx context.Context) {
	if r := From(ctx); r != nil {
		r.Put(nil)
	}
}

// Result returns the result in ctx, if there is one of type T.
func Result[T any](ctx context.Context) (result T, ok bool) {
	if r := From(ctx); r != nil {
		result, ok = r.get().(T)
	}
	return result, ok
}
