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

// Direct has the operations that run for each message or that need the types of package actor, and
// Port has those through which remoting delivers to a system. Their methods cost no more than a
// function call, and are documented in package actor, on the types direct and port.
var Direct, Port = (*actor.System)(nil).Internal(handle.Key{})

// Link is the interface through which a system sends to an actor on another node.
type Link = handle.Link[actor.PID, actor.Latch]

// Spawner returns a spawner for actors below /system. Troupe's components use it for their own
// actors, which stop after those below /user.
func Spawner(sys *actor.System) actor.Spawner { return Direct.Spawner(sys) }

// TurnHandle exposes the internal operations that are available during an actor's turn.
type TurnHandle = handle.Turn[actor.PID]

// Turn returns the internal handle of the turn to which ctx belongs.
func Turn(ctx *actor.Context) TurnHandle { return ctx.Value(handle.TurnKey{}).(TurnHandle) }
