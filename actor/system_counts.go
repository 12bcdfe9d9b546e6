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
	stashed                          atomic.Int64
}

// Counts returns the current figures. It doesn't block.
func (s *System) Counts() Counts {
	c := &s.counters
	return Counts{
		Restarts: c.restarts.Load(), Unhandled: c.unhandled.Load(), AskTimeouts: c.askTimeouts.Load(),
		Stashed: int(c.stashed.Load()), Logged: s.logging.Counts(),
	}
}
