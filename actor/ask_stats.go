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

// measure records the latency of the ask when it ends.
func (r *reply) measure(stats *askstats.Stats, began time.Time) {
	clock := r.sys.clock
	r.gate.Notify(func() { stats.Observe(clock.Now().Sub(began)) })
}
