package overload

import "sync/atomic"

// Caller is a request from outside the node, which holds a connection of its port while it waits for an ask. Its methods are safe for
// concurrent use. A receiver is a comparable value that identifies a ref.
type Caller interface {
	// BeginAsk reports whether the port has room for another request that waits for the receiver. If so, EndAsk must follow.
	BeginAsk(receiver any) bool
	EndAsk(receiver any)
}

// CallerKey is the key of the [Caller] in the context of a request.
type CallerKey struct{}

// Callers tells the asks of a system whether to look for their [Caller].
type Callers struct {
	// Many says that the service's port has many open requests.
	Many atomic.Bool
}
