package sharding

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/owner"
)

// addStopTasks makes this node hand over its shards when it leaves, and then give back its
// lease.
func (e *engine) addStopTasks(l *leases) (cancel func(), err error) {
	leave, err := e.sys.AddStopTask(actor.PhaseClusterShardingRegion, "hand over shards of "+e.name, e.leave)
	if err != nil || l == nil {
		return func() { leave() }, err
	}
	// The coordinator needs the lease until it has been handed over, too.
	release, err := e.sys.AddStopTask(actor.PhaseClusterExitingDone, "give back the lease of "+e.name, l.release)
	if err != nil {
		leave()
	}
	return func() { leave(); release() }, err
}

// leave hands over the shards and waits until that is done. If some entities can't be
// stopped, the node stays in the cluster until they have returned, because they would start
// elsewhere otherwise.
func (e *engine) leave(ctx context.Context) error {
	return owner.HandOver(ctx, e.sys, e.region, func() string {
		switch stuck := e.host.Stuck(); len(stuck) {
		case 0:
			return ""
		case 1:
			return fmt.Sprintf("entity %s/%s doesn't return from Receive", e.name, stuck[0])
		default:
			return fmt.Sprintf("entity %s/%s doesn't return from Receive, and %d more", e.name, stuck[0], len(stuck)-1)
		}
	})
}
