package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// askStatsOf returns the statistics of the asks sent to the ref to, or nil if that ref collects
// none.
func askStatsOf(to *process) *asks.Stats {
	if to == nil {
		return nil
	}
	if t, virtual := to.t.(*virtualTarget); virtual {
		return t.ref.Traits().AskStats
	}
	return nil
}

// sample decides whether this ask is sampled and, if so, arranges for its latency to be added to
// stats when it completes.
func (r *reply) sample(stats *asks.Stats) {
	if !stats.Sample(time.Unix(0, r.deadline.UnixNano()-int64(r.timeLimit))) { // costs less than Time.Add
		return
	}
	clock, began := r.sys.clock, r.deadline.Add(-r.timeLimit)
	r.gate.Notify(func() { stats.Observe(clock.Now().Sub(began)) })
}
