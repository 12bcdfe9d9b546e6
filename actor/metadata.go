package actor

import (
	"context"
	"iter"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/wire"
)

// Metadata holds key-value pairs that apply to a request as a whole, such as a tenant, a user or a
// request id. It is immutable, and the zero value is empty.
//
// A caller adds metadata to its context with [WithMetadata]. Asks and [Ref.TellContext] send the
// metadata with the message, also to other nodes, and handlers propagate it in the same way as a
// [Trace]. [MetadataOf] therefore finds it in the [Context] of every handler that the request
// reaches, and in the context of their work. Metadata isn't stored, and costs nothing if there is
// none.
//
// Only members of the cluster are trusted: a node ignores the metadata of clients, except for the
// keys that their gateway allows.
type Metadata struct{ text wire.Metadata }

// WithMetadata returns a context whose [Metadata] has the value under the key, in addition to the
// other keys of parent. Keys and values follow W3C Baggage, as in OpenTelemetry: a key is a
// case-sensitive token, such as "tenant" or "user.id", and a value is any text. If the key is
// invalid, or the encoded metadata would exceed 512 bytes, WithMetadata returns parent and an
// error.
func WithMetadata(parent context.Context, key, value string) (context.Context, error) {
	carried := handle.CarriedIn(parent)
	metadata, err := carried.Metadata.With(key, value)
	if err != nil {
		return parent, err
	}
	carried.Metadata, carried.Timers = metadata, wire.TimerCounts{} // a new value marks a new request
	return &handle.CarryingContext{Context: parent, Carried: carried}, nil
}

// MetadataOf returns the metadata of a context: of a handler's [Context], of the context of its
// work, or of a result of [WithMetadata]. It is safe on every goroutine.
func MetadataOf(ctx context.Context) Metadata { return Metadata{handle.CarriedIn(ctx).Metadata} }

// Get returns the value of a key, or "" if there is none.
func (m Metadata) Get(key string) string { return m.text.Get(key) }

// All yields the keys and their values.
func (m Metadata) All() iter.Seq2[string, string] { return m.text.All() }

// String returns the metadata as the value of the HTTP header "baggage".
func (m Metadata) String() string { return string(m.text) }

// metadataContext is the Context of a message with metadata, with its parts in one allocation.
type metadataContext struct {
	ctx     Context
	scope   scope
	state   scopeState
	carried wire.Carried
}

// withMetadata returns a Context like ctx that has the metadata of the current message.
func (c *cell) withMetadata(ctx *Context) *Context {
	m := &metadataContext{carried: c.x.carried}
	m.state.carried = &m.carried
	m.ctx.continueFrom(ctx, &m.scope, &m.state)
	return &m.ctx
}
