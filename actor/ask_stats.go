package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/askstats"
)

// askStatsOf returns the figures for the asks to a ref, or nil if it has none.
func askStatsOf(to *process) *askstats.Stats {
	if to == nil {
		return nil
	}
	if t, virtual := to.t.(*virtualTarget); virtual {
		return t.ref.Traits().AskStats
	}
	return nil
}

// sample records the latency of the ask when it ends, if the ask is among the measured ones.
func (r *reply) sample(stats *askstats.Stats) {
	if !stats.Sample(time.Unix(0, r.deadline.UnixNano()-int64(r.timeLimit))) { // costs less than Time.Add
		return
	}
	clock, began := r.sys.clock, r.deadline.Add(-r.timeLimit)
	r.gate.Notify(func() { stats.Observe(clock.Now().Sub(began)) })
}
