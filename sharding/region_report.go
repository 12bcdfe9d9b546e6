package sharding

import (
	"time"

	"github.com/troupe-go/troupe/internal/clustered/fitness"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// A region tells the coordinator whether its node is fit for shards, how their recoveries proceed, and what load they have.

const measureEvery = 2 * time.Second

// rebalancesWithin is how long after a change of the members a region reports its busy shards. Few shards move later.
const rebalancesWithin = 5 * time.Minute

// observe passes the state of this node to the core. It is called at each tick.
func (r *region) observe(now time.Time) {
	r.checkFitness(now)
	r.core.Observe(now, core.Starts(r.host.TakeStarts()))
	if r.core.Measures && now.Sub(r.measuredAt) >= measureEvery {
		r.measure(now)
	}
	switch {
	case now.Sub(r.membersAt) > rebalancesWithin:
		r.core.SetBusy(now, nil)
	case now.Sub(r.busyAt) >= measureEvery:
		r.busyAt = now
		r.core.SetBusy(now, r.host.BusyShards())
	}
}

// checkFitness proves a node that has been ready. It also proves a node whose readiness depends on its shards, which
// would else never get either.
func (r *region) checkFitness(now time.Time) {
	if r.core.NeverReady && (fitness.Latch(r.cluster).IsOpen() || r.need.IsNeeded()) {
		r.core.MarkReady(now)
	}
}

func (r *region) measure(now time.Time) {
	interval := min(now.Sub(r.measuredAt), 10*measureEvery)
	r.measuredAt = now
	byLoad, _ := r.placement().(LeastLoad)
	for _, h := range r.core.Hosted() {
		usage := r.host.TakeUsage(h.Shard)
		if byLoad.Memory {
			r.core.Measure(h.Shard, float64(usage.Entities))
		} else {
			r.core.Measure(h.Shard, float64(usage.Busy.Microseconds())/interval.Seconds())
		}
	}
}
