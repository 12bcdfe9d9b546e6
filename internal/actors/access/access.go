package access

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// SystemHandle exposes the internal operations of an actor system to Troupe's components.
type SystemHandle = handle.System[actor.PID]

// System returns the internal handle of sys, even after sys has stopped. A call costs a map
// look-up, so hot paths should keep the result.
func System(sys *actor.System) *SystemHandle {
	h, _ := actor.Extension[*SystemHandle](sys, nil) // actor.NewSystem has registered the handle
	return h
}

// TurnHandle exposes the internal operations that are available during an actor's turn.
type TurnHandle = handle.Turn[actor.PID]

// Turn returns the internal handle of the turn to which ctx belongs.
func Turn(ctx *actor.Context) TurnHandle { return ctx.Value(handle.TurnKey{}).(TurnHandle) }
