package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// counters holds the atomic counters behind handle.Counts, except for the counts of log lines.
type counters struct {
	restarts, unhandled, askTimeouts atomic.Uint64
	// stashed counts the messages in all stashes. It is divided into stripes, so that processors
	// rarely write to the same cache line. Each actor uses one stripe, so no stripe is ever negative.
	stashed [16]struct {
		_ cacheLine
		atomic.Int64
	}
}

// countStashed records that n messages have entered the actor's stash, or left it if n is negative.
func (c *cell) countStashed(n int) {
	stripes := &c.sys.counters.stashed
	stripes[c.id%uint64(len(stripes))].Add(int64(n))
}

// Counts implements handle.Stats.
func (r runtimeOf) Counts() handle.Counts {
	s := r.sys
	c, stashed := &s.counters, 0
	for i := range c.stashed {
		stashed += int(c.stashed[i].Load())
	}
	return handle.Counts{
		Restarts: c.restarts.Load(), Unhandled: c.unhandled.Load(), AskTimeouts: c.askTimeouts.Load(),
		Stashed: stashed, Logged: s.logging.Counts(),
	}
}
