package access

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/handle"
)

type origin = handle.Origin[actor.PID]

// AskerOf returns the actor from whose turn or work a context is derived, or the zero PID.
func AskerOf(ctx context.Context) actor.PID {
	if o, ok := ctx.Value(handle.OriginKey{}).(origin); ok {
		return o.Actor()
	}
	if turn, ok := ctx.Value(handle.TurnKey{}).(origin); ok {
		return turn.Actor()
	}
	return actor.PID{}
}

// CallerOf returns [handle.Origin.Caller] for the context of an ask, or 0 if no actor asks.
func CallerOf(ctx context.Context) uint64 {
	if o, ok := ctx.Value(handle.OriginKey{}).(origin); ok && o.Caller() != 0 {
		return o.Caller()
	}
	if turn, ok := ctx.Value(handle.TurnKey{}).(origin); ok {
		return turn.Caller()
	}
	return 0
}
