package reading

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Stats describes the followers of one type on a node.
type Stats struct {
	// Type is the name of the type.
	Type string
	// Followers is the number of open iterations, and Entities the number of entities they follow.
	Followers, Entities int
	// Waiting is the number of entities whose read is queued.
	Waiting int
	// Reads counts the reads that have finished without being cancelled.
	Reads uint64
	// Failures counts the failed reads and the failed searches for changes.
	Failures uint64
	// Losses counts the states that the journal had lost, with no later state to continue with.
	Losses uint64
}

// StatsOf returns the figures of each type that a system can read.
func StatsOf(sys *actor.System) (stats []Stats) {
	for _, t := range started.All[*Type](sys) {
		all := &t.followers
		all.mu.Lock()
		s := all.stats
		s.Type, s.Entities, s.Waiting = t.cfg.Name, len(all.views), all.firstReads.due.Len()+all.updates.due.Len()
		all.mu.Unlock()
		stats = append(stats, s)
	}
	return stats
}
