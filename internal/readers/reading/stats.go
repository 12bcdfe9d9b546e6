package reading

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Stats describes the followers of one type on a node.
type Stats struct {
	// Type is the name of the entity type.
	Type string
	// Followers is the number of active followers, and Entities is the number of distinct entities
	// that they follow. An entity counts twice if both its state and its events are followed.
	Followers, Entities int
	// Waiting is the number of entities whose read is queued.
	Waiting int
	// Reads counts the reads that have finished without being cancelled.
	Reads uint64
	// Failures counts the failed reads and the failed searches for changes.
	Failures uint64
	// Losses counts how often the journal had lost a state that was already read for followers, and
	// had no later state to continue with.
	Losses uint64
}

// StatsOf returns the follower statistics of each entity type that sys can read.
func StatsOf(sys *actor.System) (stats []Stats) {
	for _, t := range component.All[*Type](sys) {
		all := &t.followers
		all.mu.Lock()
		s := all.stats
		s.Type, s.Entities, s.Waiting = t.cfg.Name, len(all.cachedEntities), all.firstReads.due.Len()+all.updates.due.Len()
		all.mu.Unlock()
		stats = append(stats, s)
	}
	return stats
}
