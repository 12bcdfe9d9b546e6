package concurrent

import "sync/atomic"

// Lazy holds a value that [Get] allocates on first use, without exposing the value's type to the
// compiler. An interface would hide the type too, but would make the arguments of method calls
// escape to the heap. Wrap a Lazy in a type that calls Get in a single place, as [Map] does.
type Lazy struct{ value atomic.Value }

// Get returns the value of l, which starts as the zero T. All calls for one Lazy must have the same T.
func Get[T any](l *Lazy) *T {
	if value, ok := l.value.Load().(*T); ok {
		return value
	}
	l.value.CompareAndSwap(nil, new(T))
	return l.value.Load().(*T)
}
