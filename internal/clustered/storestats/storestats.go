package storestats

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// Named holds the statistics of one store.
type Named struct {
	storekit.Stats
	// Journal is the entity type that uses the store as its own journal, or "" for the node's store.
	Journal string
}

type source struct {
	journal string
	store   storekit.StatsProvider
}

// Add registers store for [Collect]. journal is the name of the entity type that uses store as its
// own journal, or "" for the node's main store.
func Add(sys *actor.System, journal string, store storekit.StatsProvider) error {
	return started.Put(sys, journal, source{journal, store})
}

// Collect returns the current statistics, sorted by name. It logs and omits a store that panics.
func Collect(sys *actor.System) (all []Named) {
	for _, s := range started.All[source](sys) {
		stats, err := s.read()
		if err != nil {
			sys.Log().Warn().Err(err).Str("journal", s.journal).Msg("the metrics omit a store, because its method StoreStats has failed")
			continue
		}
		all = append(all, Named{stats, s.journal})
	}
	return all
}

func (s source) read() (_ storekit.Stats, err error) {
	defer contain.PanicAs(&err)
	return s.store.StoreStats(), nil
}
