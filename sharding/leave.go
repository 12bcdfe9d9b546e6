package sharding

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// addStopTasks registers the shutdown tasks that hand off this node's shards and then release its
// lease l, which may be nil. cancel removes the tasks again.
func (e *engine) addStopTasks(l *leases) (cancel func(), err error) {
	var cancels []func() bool
	cancel = func() {
		for _, c := range cancels {
			c()
		}
	}
	add := func(cancelTask func() bool, failure error) {
		if failure == nil {
			cancels = append(cancels, cancelTask)
		}
		err = cmp.Or(err, failure)
	}
	const phase = actor.PhaseClusterShardingRegion
	add(transit.AddStopTask(e.sys, phase, "hand over shards of "+e.name, e.leave))
	add(transit.AddStopTask(e.sys, phase, "send the messages of "+e.name+" to other zones", e.flushZones))
	// Release the lease in a later phase, because the coordinator also needs it until its own
	// hand-over.
	if l != nil {
		add(e.sys.AddStopTask(actor.PhaseClusterExitingDone, "give back the lease of "+e.name, l.release))
	}
	if err != nil {
		cancel()
	}
	return cancel, err
}

// flushZones waits until the messages for other zones have been sent, or refused.
func (e *engine) flushZones(context.Context) error {
	transit.Await(context.Background(), e.sys, transit.Transfer{
		What: "the messages of " + e.name + " for other zones", IsDone: e.zones.isIdle,
		Progress: forward.DeparturesOf(e.sys).Load, Stall: probeTimeout + tickEvery,
	})
	return nil // the router reports what remains when it closes
}

// leave hands off this node's shards and waits until that is done. If some entities don't return
// from Receive, the node stays in the cluster until they do. Otherwise a second instance of them
// would start elsewhere.
func (e *engine) leave(context.Context) error {
	handOver := owner.HandOver{
		Phase: actor.PhaseClusterShardingRegion, What: "the shards of " + e.name, Owner: e.region, Stuck: e.describeStuck,
		Progress: e.host.StatesProgress,
	}
	return handOver.Run(e.sys)
}

func (e *engine) describeStuck() string {
	switch stuck := e.host.Stuck(); len(stuck) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("entity %s/%s doesn't return from Receive", e.name, stuck[0])
	default:
		return fmt.Sprintf("entity %s/%s doesn't return from Receive, and %d more", e.name, stuck[0], len(stuck)-1)
	}
}
