package sharding

import (
	"time"

	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// measureEvery is the interval at which a region measures the load of its shards, and checks which
// of them have long-running work.

const measureEvery = 2 * time.Second

// rebalancesWithin is how long after a membership change a region keeps reporting its busy shards
// to the coordinator. Few shards are rebalanced after that time.
const rebalancesWithin = 5 * time.Minute

// observe passes this node's readiness, entity starts, loads and busy shards to the core, which
// reports them to the coordinator. It is called at each tick.
func (r *region) observe(now time.Time) {
	r.checkFitness(now)
	r.core.Observe(now, r.host.TakeStarts())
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

// checkFitness makes this node eligible for shards once it has passed its readiness checks for the
// first time. If those checks depend on the node's shards, checkFitness doesn't wait for them to
// pass. Such a node can't become ready without shards, so it would wait forever.
func (r *region) checkFitness(now time.Time) {
	if r.core.NeverReady && (owner.WasReady(r.cluster).IsOpen() || r.need.IsNeeded()) {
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
