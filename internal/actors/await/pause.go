package await

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// Ownership returns when the entities and singletons of sys may work, which is at once unless the
// process has just been paused; see package pause. It fails only if ctx ends first.
//
// The runtime holds only an actor's turns. Work that such an actor runs on another goroutine calls
// Ownership between a wait of its own and the program's code.
func Ownership(ctx context.Context, sys *actor.System) error {
	guard := access.System(sys).Pauses
	for !guard.IsOpen() {
		var opened actor.Latch
		guard.WhenOpen(func() { opened.Open() })
		if err := sys.Wait(ctx, &opened); err != nil {
			return err
		}
	}
	return nil
}
