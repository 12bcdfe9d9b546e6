package sharding

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// addStopTasks makes this node hand over its shards when it leaves, and then give back its
// lease. l may be nil.
func (e *engine) addStopTasks(l *leases) (cancel func(), err error) {
	var cancels []func() bool
	cancel = func() {
		for _, c := range cancels {
			c()
		}
	}
	add := func(phase actor.Phase, name string, task func(context.Context) error) {
		if err != nil {
			return
		}
		var c func() bool
		if c, err = e.sys.AddStopTask(phase, name, task); err == nil {
			cancels = append(cancels, c)
		}
	}
	add(actor.PhaseClusterShardingRegion, "hand over shards of "+e.name, e.leave)
	add(actor.PhaseClusterShardingRegion, "send the messages of "+e.name+" to other zones", e.flushZones)
	if l != nil { // the coordinator needs the lease until it has been handed over, too
		add(actor.PhaseClusterExitingDone, "give back the lease of "+e.name, l.release)
	}
	if err != nil {
		cancel()
	}
	return cancel, err
}

// flushZones waits until the messages for other zones have been sent, or refused.
func (e *engine) flushZones(ctx context.Context) error {
	departures, phase := backpressure.DeparturesOf(e.sys).Load, e.sys.PhaseTimeout(actor.PhaseClusterShardingRegion)
	return backpressure.AfterTransit(ctx, e.sys, phase, departures, func(ctx context.Context) {
		var sent backpressure.Progress
		for idle := time.Duration(0); !e.zones.isIdle() && idle <= probeTimeout && await.Sleep(ctx, e.sys, tickEvery) == nil; {
			if idle += tickEvery; sent.Changed(departures()) {
				idle = 0
			}
		}
	}, func(context.Context) error { return nil })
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
