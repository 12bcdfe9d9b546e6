package lifecycle

import (
	"context"

	"github.com/troupe-go/troupe/codec"
)

// Incarnation is the life of an actor until it restarts or stops. Its methods belong to the actor's turn.
type Incarnation interface {
	// Values returns a context with the values of the current message, such as its span.
	Values() context.Context
	// OnEnd calls f when the incarnation ends, unless stop is called first. Unlike actor.Go, it doesn't
	// delay a [Drain]. failure is nil if the actor hasn't failed. f must not block. stop is safe for
	// concurrent use.
	OnEnd(f func(restarts bool, failure error)) (stop func() bool)
}

// Insistent marks a request whose asker gets [ErrUnhandled] if the receiver doesn't handle it. Embed
// Insistent to make such a request.
type Insistent struct{}

func (Insistent) insistent() {}

// IsInsistent reports whether a message embeds [Insistent].
func IsInsistent(msg any) bool {
	_, is := msg.(interface{ insistent() })
	return is
}

// ErrUnhandled is the answer to an unhandled [Insistent] request.
var ErrUnhandled = codec.NewError("troupe.stream.Unhandled", "the actor doesn't handle the request")
