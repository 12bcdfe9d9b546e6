package opaque

import "sync/atomic"

// Lazy holds a value that is allocated at its first use. Unlike an interface with methods, Lazy doesn't make the
// arguments of calls escape to the heap. Wrap a Lazy in a type that names the value's type once, as [Map] does.
type Lazy struct{ value atomic.Value }

// Get returns the value of l, which starts as the zero T. All calls for one Lazy must have the same T.
func Get[T any](l *Lazy) *T {
	if value, ok := l.value.Load().(*T); ok {
		return value
	}
	l.value.CompareAndSwap(nil, new(T))
	return l.value.Load().(*T)
}
