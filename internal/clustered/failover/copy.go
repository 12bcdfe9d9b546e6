package failover

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Copy returns a deep copy of msg to hold back in its place, with any trace context preserved. The
// copy is needed because a connection encodes messages at once, so senders may rely on being able
// to reuse a message's slices and maps. If this node can encode msg but not decode it, Copy returns
// msg itself.
//
// If encodable is false, the caller must not hold the message back: its size is unknown, and the
// connection will refuse it with the proper error. Copy runs the application's codecs, and resolves
// refs.
func Copy(sys *actor.System, msg any) (copied any, encodable bool) {
	plain, carried := wire.Split(msg)
	body, err := sys.Registry().Append(sys.Scope(), nil, plain)
	if err != nil {
		return msg, false
	}
	decoded, _, err := sys.Registry().Read(sys.Scope(), body)
	if err != nil { // perhaps only the receiver can decode the message
		return msg, true
	}
	return carried.On(decoded), true
}
