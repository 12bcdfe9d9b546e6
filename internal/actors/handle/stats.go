package handle

import (
	"time"

	"github.com/troupe-go/troupe/internal/ops/logging"
)

// Stats provides the figures of a system from which Troupe computes its metrics, and by which the
// simulator finds leaks.
type Stats interface {
	// Counts returns the current counters. It doesn't block.
	Counts() Counts
	// Dispatchers returns the statistics of the default goroutine pool and of each actor.Dedicated
	// class, sorted by name. It returns nil if actor.Config.Executor is set.
	Dispatchers() []DispatcherStats
	// TempNames returns how many asks, and other refs that aren't actors, are registered under a
	// temporary name so that other nodes can address them. An idle system has none.
	TempNames() int
}

// Counts holds system-wide counters, accumulated since the system started.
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
	Logged logging.LineCounts
}

// DispatcherStats describes the utilisation of a dispatcher, which is a pool of goroutines that run
// actors.
type DispatcherStats struct {
	// Name is "default" for the goroutines that run most actors, and "dedicated/CLASS" for those of
	// an actor.Dedicated class. Pinned actors have their own, which aren't listed.
	Name string
	// Goroutines is how many actors can be in a turn at once. If one blocks, the default dispatcher
	// lets another goroutine take its place.
	Goroutines int
	// Waiting is how many actors have messages and wait for their turn.
	Waiting int
	// Busy is the total time that the dispatcher's goroutines have spent working since the first
	// call of [Stats.Dispatchers], which starts the measurement.
	Busy time.Duration
}
