package actor

import (
	"sync/atomic"

	"github.com/rs/zerolog"
)

// Counts holds system-wide counters, accumulated since the system started. See also
// [System.Dropped], [System.Failures] and [System.TypeStats].
type Counts struct {
	// Restarts counts restarts of actors.
	Restarts uint64
	// Unhandled counts messages that their actors didn't handle.
	Unhandled uint64
	// AskTimeouts counts asks that got no answer in time.
	AskTimeouts uint64
	// Stashed is the number of messages that are in a stash now.
	Stashed int
	// Logged counts the lines of the log by level, from trace to panic.
	Logged map[zerolog.Level]uint64
}

// counters holds the atomic counters behind [System.Counts], except for the counts of log lines.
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

// Counts returns the current figures. It doesn't block.
func (s *System) Counts() Counts {
	c, stashed := &s.counters, 0
	for i := range c.stashed {
		stashed += int(c.stashed[i].Load())
	}
	return Counts{
		Restarts: c.restarts.Load(), Unhandled: c.unhandled.Load(), AskTimeouts: c.askTimeouts.Load(),
		Stashed: stashed, Logged: s.logging.Counts(),
	}
}
