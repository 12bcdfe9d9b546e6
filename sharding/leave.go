package sharding

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

// addStopTasks makes this node hand over its shards when it leaves, and then give back its
// lease.
func (e *engine) addStopTasks(l *leases) (cancel func(), err error) {
	leave, err := e.sys.AddStopTask(actor.PhaseClusterShardingRegion, "hand over shards of "+e.name, e.leave)
	if err != nil || l == nil {
		return func() { leave() }, err
	}
	// The coordinator needs the lease until it has been handed over, too.
	release, err := e.sys.AddStopTask(actor.PhaseClusterExitingDone, "give back the lease of "+e.name, l.giveBack)
	if err != nil {
		leave()
	}
	return func() { leave(); release() }, err
}

// leave hands over the shards and waits until that is done. If some entities can't be
// stopped, the node stays in the cluster until they have returned, because they would start
// elsewhere otherwise.
func (e *engine) leave(ctx context.Context) error {
	var done, gone actor.Latch
	e.region.Tell(leaveNow{done: &done, gone: &gone})
	err := e.sys.Wait(ctx, &done)
	if stuck := e.host.Stuck(); len(stuck) > 0 {
		why := fmt.Sprintf("entity %s/%s doesn't return from Receive", e.name, stuck[0])
		if len(stuck) > 1 {
			why += fmt.Sprintf(", and %d more", len(stuck)-1)
		}
		e.sys.HoldStop(&gone, why)
		return errors.Join(err, fmt.Errorf("%s: this node stays in the cluster until then", why))
	}
	return err
}
