package access

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

type origin = handle.Origin[actor.PID]

// AskerOf returns the actor that ctx originates from, through either its turn or its asynchronous
// work. It returns the zero PID if there is no such actor.
func AskerOf(ctx context.Context) actor.PID {
	if o, ok := ctx.Value(handle.OriginKey{}).(origin); ok {
		return o.Actor()
	}
	if turn, ok := ctx.Value(handle.TurnKey{}).(origin); ok {
		return turn.Actor()
	}
	return actor.PID{}
}

// CallerOf identifies a nested ask. If ctx belongs to an actor that is itself handling an ask,
// CallerOf returns the uid of the node that this outer ask came from, and otherwise 0. See
// [handle.Origin.Caller].
func CallerOf(ctx context.Context) uint64 {
	if o, ok := ctx.Value(handle.OriginKey{}).(origin); ok && o.Caller() != 0 {
		return o.Caller()
	}
	if turn, ok := ctx.Value(handle.TurnKey{}).(origin); ok {
		return turn.Caller()
	}
	return 0
}
