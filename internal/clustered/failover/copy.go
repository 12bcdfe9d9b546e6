package failover

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Copy returns the message to hold in place of msg, which may carry a trace. A connection encodes a message at once, so a
// sender may have come to reuse the message's slices and maps. A message that isn't encodable mustn't be held: its size is unknown,
// and the connection refuses the message with the cause. Copy calls code of the program, and resolves refs.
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
