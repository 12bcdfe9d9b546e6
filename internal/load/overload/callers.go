package overload

import "sync/atomic"

// Caller represents an external request, such as an HTTP request, that occupies a connection to the
// service's port while it waits for an ask. It lets the server limit how many requests wait for one
// receiver. The receiver argument is a comparable value that identifies a ref. The methods are safe
// for concurrent use.
type Caller interface {
	// BeginAsk reports whether the server allows one more external request to wait for receiver. If
	// it returns true, the caller must call EndAsk when the ask completes.
	BeginAsk(receiver any) bool
	EndAsk(receiver any)
}

// CallerKey is the key of the [Caller] in the context of a request.
type CallerKey struct{}

// Callers holds the flag that determines whether asks look for a [Caller] in their context. The
// lookup is skipped while the server isn't busy.
type Callers struct {
	// Many is set while many external requests to the service's port are in progress.
	Many atomic.Bool
}
