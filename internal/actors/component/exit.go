package component

import (
	"context"

	"github.com/troupe-go/troupe/actor"
)

// ExitHold delays a leaving node's removal from the cluster until Over opens; see [BeforeExit].
type ExitHold struct{ Over *actor.Latch }

// BeforeExit adds a shutdown task that runs in [actor.PhaseClusterExitingDone], after the shards and
// singletons have been handed over. The node stays a member until the task has returned, which must
// happen well before the end of that phase, and the other members still read what the task sends.
// name must be unique in the system.
func BeforeExit(sys *actor.System, name string, task func(context.Context) error) error {
	var over actor.Latch
	err := sys.OnStop(actor.PhaseClusterExitingDone, name, func(ctx context.Context) error {
		defer over.Open()
		return task(ctx)
	})
	if err != nil {
		return err
	}
	return Put(sys, name, ExitHold{Over: &over})
}
