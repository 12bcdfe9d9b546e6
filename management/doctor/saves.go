package doctor

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/sharding"
)

const (
	// maxSavesFailing is how long a store of states may fail before the doctor reports it. A failover of a
	// database often takes a few seconds.
	maxSavesFailing = 10 * time.Second
	// maxUnsaved is how long a state may wait for its save. It normally waits for at most 5 s.
	maxUnsaved = 30 * time.Second
)

// saves keeps the history of the entity types that have sharding.Config.Save. The monitor's lock guards it.
type saves struct {
	dropped map[string]episode // the dropped states of each entity type
}

// addTo updates the history from the node's regions, and fills in the facts about their stores.
func (s *saves) addTo(w *work, regions []sharding.Region, now time.Time) {
	dropped := map[string]episode{}
	w.savesDropped = map[string]int{}
	for _, region := range regions {
		if region.Config().Save == nil {
			continue
		}
		name, stats := region.Name(), region.Stats().Save
		if stats.FailingFor >= maxSavesFailing {
			w.savesFailing = append(w.savesFailing, fmt.Sprintf("%s (%s)", name, stats.LastError))
		}
		if stats.OldestUnsaved >= maxUnsaved {
			w.savesBehind = append(w.savesBehind, fmt.Sprintf("%s (%d states, for up to %v)", name, stats.Unsaved, stats.OldestUnsaved.Round(time.Second)))
		}
		e := s.dropped[name]
		w.savesDropped[name] = int(e.update(stats.Dropped, now, damageEnd))
		dropped[name] = e
	}
	s.dropped = dropped
}
