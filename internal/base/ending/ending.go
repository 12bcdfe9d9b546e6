package ending

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

// Context is a context that, when it ends, calls the registered functions on the
// goroutine that ends it.
type Context struct {
	deadline time.Time       // zero: none
	values   context.Context // nil: none

	mu    sync.Mutex
	cause error
	done  chan struct{}
	calls map[uint64]func()
	last  uint64
}

// New returns a context that has not ended.
func New() *Context { return &Context{done: make(chan struct{})} }

// WithDeadline returns a context that reports a deadline. The caller has to end it by then.
func WithDeadline(deadline time.Time) *Context {
	return &Context{deadline: deadline, done: make(chan struct{})}
}

// WithValues returns a context with the values of another one, but not its end.
func WithValues(from context.Context) *Context {
	return &Context{values: context.WithoutCancel(from), done: make(chan struct{})}
}

// Deadline returns the time given to [WithDeadline].
func (e *Context) Deadline() (time.Time, bool) { return e.deadline, !e.deadline.IsZero() }

// Done returns a channel that is closed when the context ends.
func (e *Context) Done() <-chan struct{} { return e.done }

// Value returns the values given to [WithValues]. It also answers to the private key by which
// context.Cause finds the cause.
func (e *Context) Value(key any) any {
	if e.values != nil {
		if v := e.values.Value(key); v != nil {
			return v
		}
	}
	cause := e.why()
	if cause == nil || cause == context.Canceled || cause == context.DeadlineExceeded {
		return nil
	}
	ended, cancel := context.WithCancelCause(context.Background())
	cancel(cause)
	return ended.Value(key)
}

// Err returns context.DeadlineExceeded if the cause is or wraps it, context.Canceled for
// any other cause, and nil before the context ends.
func (e *Context) Err() error {
	switch cause := e.why(); {
	case cause == nil:
		return nil
	case errors.Is(cause, context.DeadlineExceeded):
		return context.DeadlineExceeded
	}
	return context.Canceled
}

func (e *Context) why() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cause
}

// End ends the context. Only the first cause counts.
func (e *Context) End(cause error) {
	e.mu.Lock()
	if e.cause != nil {
		e.mu.Unlock()
		return
	}
	e.cause = cause
	calls := e.calls
	e.calls = nil
	close(e.done)
	e.mu.Unlock()
	for _, k := range slices.Sorted(maps.Keys(calls)) {
		calls[k]()
	}
}

// AfterFunc calls f once when the context ends. Package context finds this method and
// uses it for contexts derived from this one. It calls the method with a lock held that f
// also takes. So if the context has ended just now, f can't be called directly and gets
// its own goroutine. That can't happen where only one goroutine runs at a time, because
// package context first checks whether the context has ended.
func (e *Context) AfterFunc(f func()) (stop func() bool) {
	stop, ended := e.onEnd(f)
	if ended {
		go f()
	}
	return stop
}

// onEnd registers f to be called when the context ends. If the context has already ended,
// it returns true and doesn't register f.
func (e *Context) onEnd(f func()) (stop func() bool, ended bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.cause != nil {
		return func() bool { return false }, true
	}
	if e.calls == nil {
		e.calls = map[uint64]func(){}
	}
	e.last++
	k := e.last
	e.calls[k] = f
	return func() bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		_, there := e.calls[k]
		delete(e.calls, k)
		if len(e.calls) == 0 {
			e.calls = nil // most actors wait for their next message now, perhaps for days
		}
		return there
	}, false
}

// AfterFunc is context.AfterFunc, but doesn't start a goroutine if ctx is a [*Context].
func AfterFunc(ctx context.Context, f func()) (stop func() bool) {
	if e, ok := ctx.(*Context); ok {
		stop, ended := e.onEnd(f)
		if ended {
			f()
		}
		return stop
	}
	return context.AfterFunc(ctx, f)
}

// notifier is a context that calls functions at its end by itself. Package context needs no goroutine to derive a context from it.
type notifier interface {
	context.Context
	AfterFunc(f func()) (stop func() bool)
}

// WithValue is context.WithValue, but doesn't hide the method AfterFunc of the parent from package context.
func WithValue(parent context.Context, key, value any) context.Context {
	if n, ok := parent.(notifier); ok {
		return &valueContext{n, key, value}
	}
	return context.WithValue(parent, key, value)
}

type valueContext struct {
	notifier
	key, value any
}

func (c *valueContext) Value(key any) any {
	if key == c.key {
		return c.value
	}
	return c.notifier.Value(key)
}

// Watcher is an executor that notices the end of any context by itself, as that of the simulator does.
type Watcher interface {
	// AfterEnd is context.AfterFunc under the control of the executor.
	AfterEnd(ctx context.Context, f func()) (stop func() bool)
}

// AfterFuncOn is [AfterFunc] for a context that a user may have made or derived. If the executor is a
// [Watcher], it starts no goroutine for such a context either.
func AfterFuncOn(ctx context.Context, executor any, f func()) (stop func() bool) {
	if _, own := ctx.(*Context); !own && ctx.Done() != nil {
		if w, ok := executor.(Watcher); ok {
			return w.AfterEnd(ctx, f)
		}
	}
	return AfterFunc(ctx, f)
}
