package storehealth

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// NamedStats holds the statistics of one store.
type NamedStats struct {
	storekit.Stats
	// Journal is the entity type that uses the store as its own journal, or "" for the node's store.
	Journal string
}

type statsSource struct {
	journal string
	store   storekit.StatsProvider
}

// AddStats registers store for [CollectStats]. journal is the name of the entity type that uses
// store as its own journal, or "" for the node's main store.
func AddStats(sys *actor.System, journal string, store storekit.StatsProvider) error {
	return component.Put(sys, journal, statsSource{journal, store})
}

// CollectStats returns the current statistics, sorted by name. It logs and omits a store that
// panics.
func CollectStats(sys *actor.System) (all []NamedStats) {
	for _, s := range component.All[statsSource](sys) {
		stats, err := s.read()
		if err != nil {
			sys.Log().Warn().Err(err).Str("journal", s.journal).Msg("the metrics omit a store, because its method StoreStats has failed")
			continue
		}
		all = append(all, NamedStats{stats, s.journal})
	}
	return all
}

func (s statsSource) read() (_ storekit.Stats, err error) {
	defer contain.PanicAs(&err)
	return s.store.StoreStats(), nil
}
