package access

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/handle"
)

// SystemHandle is the handle of an actor system.
type SystemHandle = handle.System[actor.PID]

// System returns the handle of a system, even after its stop. A call costs a map look-up, so hot paths keep the result.
func System(sys *actor.System) *SystemHandle {
	h, _ := actor.Extension[*SystemHandle](sys, nil) // actor.NewSystem has registered the handle
	return h
}

// TurnHandle is the handle of an actor's turn.
type TurnHandle = handle.Turn[actor.PID]

// Turn returns the handle of a turn.
func Turn(ctx *actor.Context) TurnHandle { return ctx.Value(handle.TurnKey{}).(TurnHandle) }
