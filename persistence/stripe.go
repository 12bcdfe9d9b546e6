package persistence

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// processorsPerStripe is the number of processors that share a [stripe]. With more stripes, each
// would more often have no pending deadline, and the next write would pay for a new timer.
const processorsPerStripe = 4

// stripe holds the shared data that every write changes, for a subset of the persistence ids. A
// large machine has several stripes, so that its processors don't all compete for one lock.
type stripe struct {
	deadlines deadlines
	_         cacheLine

	writes, events atomic.Uint64
	writing        atomic.Int64 // total duration of the writes, in nanoseconds
	// sharedCommands counts the commands that were stored in the append of an earlier command.
	sharedCommands atomic.Uint64
	_              cacheLine
}

// cacheLine is padding that prevents false sharing between the fields before and after it.
type cacheLine [64]byte

// newStripes returns the stripes for a system with the given number of processors. A system whose
// runs must be repeatable has one stripe, so that the order of its timers is the same on every
// machine.
func newStripes(sys *actor.System, processors int) []stripe {
	if cfg := sys.Config(); cfg.Seed != 0 || cfg.Executor != nil {
		processors = 1
	}
	all := make([]stripe, max(1, processors/processorsPerStripe))
	for i := range all {
		all[i].deadlines.sys = sys
	}
	return all
}

// stripe returns the stripe of the entity's persistence id.
func (s *storage) stripe() *stripe {
	all := s.counts.stripes
	if len(all) == 1 { // saves hashing the id
		return &all[0]
	}
	return &all[SliceOf(s.cfg.ID)%len(all)]
}

func (s *stripe) wrote(events int, took time.Duration) {
	s.writes.Add(1)
	s.events.Add(uint64(events))
	s.writing.Add(int64(took))
}
