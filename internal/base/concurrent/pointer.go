package concurrent

import "sync/atomic"

// Pointer is an atomic.Pointer without methods, which saves compile time. Use it with [Load],
// [Store] and [CompareAndSwap]. They compile to the same instructions as the methods, but use more
// of the caller's inlining budget.
type Pointer[T any] atomic.Pointer[T]

// Load returns the value of p.
func Load[T any](p *Pointer[T]) *T { return (*atomic.Pointer[T])(p).Load() }

// Store sets the value of p.
func Store[T any](p *Pointer[T], value *T) { (*atomic.Pointer[T])(p).Store(value) }

// CompareAndSwap sets p to next if its value is old, and reports whether the value was old.
func CompareAndSwap[T any](p *Pointer[T], old, next *T) bool {
	return (*atomic.Pointer[T])(p).CompareAndSwap(old, next)
}
