package ending

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

// Context is a context that is cancelled by [Context.End], and runs its registered callbacks on the
// goroutine that calls End.
type Context struct {
	deadline time.Time       // deadline that the context reports; zero if there is none
	values   context.Context // source of the context's values; nil if there is none

	mu    sync.Mutex
	cause error
	done  chan struct{}
	calls map[uint64]func()
	last  uint64
}

// New returns a context without a deadline or values. Call [Context.End] to cancel it.
func New() *Context { return &Context{done: make(chan struct{})} }

// WithDeadline returns a context that reports deadline, but starts no timer. The caller must call
// [Context.End] by the deadline.
func WithDeadline(deadline time.Time) *Context {
	return &Context{deadline: deadline, done: make(chan struct{})}
}

// WithValues returns a context that inherits the values of from, but not its cancellation or
// deadline.
func WithValues(from context.Context) *Context {
	return &Context{values: context.WithoutCancel(from), done: make(chan struct{})}
}

// Deadline returns the time given to [WithDeadline].
func (e *Context) Deadline() (time.Time, bool) { return e.deadline, !e.deadline.IsZero() }

// Done returns a channel that is closed when the context is cancelled.
func (e *Context) Done() <-chan struct{} { return e.done }

// Value looks up key in the context that was passed to [WithValues]. It also supports the private
// key that context.Cause uses, so that context.Cause returns the error passed to [Context.End].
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

// Err returns nil until [Context.End] is called. Then it returns context.DeadlineExceeded if the
// cause is or wraps that error, and otherwise context.Canceled.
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

// End cancels the context with the given cause, and runs the callbacks in the order of their
// registration. Later calls do nothing.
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
	// The callbacks run without the lock, because they may use the context. Sorting keeps
	// simulations repeatable.
	for _, k := range slices.Sorted(maps.Keys(calls)) {
		calls[k]()
	}
}

// AfterFunc registers f to be called once when the context is cancelled. Package context uses this
// method to cancel derived contexts.
//
// If the context is already cancelled, f runs on a new goroutine. A direct call would deadlock,
// because package context calls AfterFunc while holding a lock that f also acquires.
//
// A simulation never starts that goroutine. Package context checks for cancellation just before the
// call, and in a simulation no other goroutine can run and cancel the context in between.
func (e *Context) AfterFunc(f func()) (stop func() bool) {
	stop, ended := e.onEnd(f)
	if ended {
		go f()
	}
	return stop
}

// onEnd registers f to be called when the context is cancelled, and returns a function that
// unregisters f. If the context is already cancelled, ended is true and f isn't registered.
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
			e.calls = nil // free the map, because the actor may now be idle for days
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

// notifier is a context with its own AfterFunc method. Package context can derive contexts from it
// without starting a goroutine.
type notifier interface {
	context.Context
	AfterFunc(f func()) (stop func() bool)
}

// WithValue is context.WithValue, but doesn't hide the method AfterFunc of the parent from package
// context.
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

// Watcher is implemented by an executor that can detect the cancellation of any context without
// extra goroutines, such as the simulator's executor.
type Watcher interface {
	// AfterEnd is like context.AfterFunc, but the executor schedules the call of f.
	AfterEnd(ctx context.Context, f func()) (stop func() bool)
}

// AfterFuncOn is like [AfterFunc], but is meant for a ctx that user code may have created. If
// executor implements [Watcher], no goroutine is started for f even if ctx isn't a [*Context].
func AfterFuncOn(ctx context.Context, executor any, f func()) (stop func() bool) {
	if _, own := ctx.(*Context); !own && ctx.Done() != nil {
		if w, ok := executor.(Watcher); ok {
			return w.AfterEnd(ctx, f)
		}
	}
	return AfterFunc(ctx, f)
}
