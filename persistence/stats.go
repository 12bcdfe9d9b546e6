package persistence

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/logging"
	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// Stats says what the event-sourced actors of a system have done since it started.
type Stats struct {
	// Writes and Events count what the journal has stored. A write has the events of one command.
	Writes, Events uint64
	// Recoveries counts the actors that have read their state.
	Recoveries uint64
	// Replayed counts the events that these recoveries have read.
	Replayed uint64
	// Waiting counts the actors that wait for a permit to recover, and Reading those that
	// recover now.
	Waiting, Reading int
	// Failures counts what was published as [Failed].
	Failures uint64
	// Snapshots counts snapshots that were saved, FailedSnapshots those that were not.
	Snapshots, FailedSnapshots uint64
	// Writing and Recovering are the times that all writes and all recoveries took together,
	// those that failed not included. Divided by their numbers they are the mean times.
	Writing, Recovering time.Duration
}

// StatsOf returns the figures of a system. It doesn't block.
func StatsOf(sys *actor.System) Stats {
	c := countsOf(sys)
	return Stats{
		Writes: c.writes.Load(), Events: c.events.Load(), Recoveries: c.recoveries.Load(), Failures: c.failures.Load(),
		Replayed: c.replayed.Load(), Snapshots: c.snapshots.Load(), FailedSnapshots: c.failedSnapshots.Load(),
		Waiting: int(c.waiting.Load()), Reading: int(c.running.Load()),
		Writing: time.Duration(c.writing.Load()), Recovering: time.Duration(c.recovering.Load()),
	}
}

// counts are the counters of a system, with times in nanoseconds, and the permits and deadlines that its
// actors share.
type counts struct {
	mistakes *mistake.Reporter // the system's, which saves each start a look-up
	layouts  fields.Index
	logged   sync.Map // of loggedField, and of the reflect.Type of a struct without a key
	senders  sync.Map // of *senders, by the type of the entities

	commandTypes [2]sync.Map    // the reflect.Types whose CommandID was examined, without and with RememberCommands
	faults       logging.Causes // of refused commands, by the type of the behaviour

	writes, events, recoveries, failures, fenced atomic.Uint64
	replayed, snapshots, failedSnapshots         atomic.Uint64
	writing, recovering                          atomic.Int64
	waiting, running                             atomic.Int64 // recoveries

	permits   defaultPermits
	deadlines deadlines
}

func newCounts(sys *actor.System) *counts {
	return &counts{mistakes: mistakesOf(sys), deadlines: deadlines{sys: sys}}
}

func (c *counts) wrote(events int, took time.Duration) {
	c.writes.Add(1)
	c.events.Add(uint64(events))
	c.writing.Add(int64(took))
}

func (c *counts) snapshotEnded(err error) {
	if err != nil {
		c.failedSnapshots.Add(1)
		return
	}
	c.snapshots.Add(1)
}

func countsOf(sys *actor.System) *counts {
	c, err := actor.Extension(sys, func(sys *actor.System) (*counts, error) { return newCounts(sys), nil })
	if err != nil { // the system didn't answer in time: nothing is lost but a figure
		return newCounts(sys)
	}
	return c
}

// Fenced returns the counter of what was refused on a system with [ErrFenced]: by journals,
// and by the guards of package fencing that know the system. A guard of your own can add to
// it.
func Fenced(sys *actor.System) *atomic.Uint64 { return &countsOf(sys).fenced }
