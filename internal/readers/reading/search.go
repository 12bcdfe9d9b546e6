package reading

import (
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/readers/states"
)

const (
	// eventsPerRead estimates how many events a search for changes can scan for the cost of reading
	// one entity directly.
	eventsPerRead = 32
	// maxSearchEvents limits the events that one search for changed entities scans, and thereby its
	// memory.
	maxSearchEvents = 8192
	// searchPause is the time between two searches, in which changes accumulate.
	searchPause = 10 * time.Millisecond
	// Every followed entity is refreshed periodically, even if no change was found. The period is
	// sweepEvery, or sweepPerEntity times the number of entities if that is longer. This detects lost
	// events, and changes that the search misses, for example behind a journal wrapper that
	// rewrites ids.
	sweepEvery, sweepPerEntity = 5 * time.Second, 10 * time.Millisecond
	// Checking for lost events may read a whole state. States of more than largeState bytes are
	// therefore checked only once in sweepsPerLargeCheck periodic refreshes; the other refreshes
	// only compare sequence numbers.
	sweepsPerLargeCheck = 12
)

// search watches the journal, and schedules a refresh of each followed entity that changes. It
// returns when no entity is followed any more, or the node begins to stop.
func (all *followers) search() {
	sys, life := all.of.sys, all.of.cfg.Life
	var position states.Position
	var failures outage
	swept := sys.Clock().Now()
	for cachedEntities := all.countOrStop(); cachedEntities > 0; cachedEntities = all.countOrStop() {
		changes, err := all.of.changes.AwaitChanges(life, position, min(cachedEntities*eventsPerRead, maxSearchEvents))
		if life.Err() != nil {
			return // a draining node serves only first states, which need no search
		}
		pause, now := retryPause, sys.Clock().Now()
		all.mu.Lock()
		if err != nil {
			all.stats.Failures++
		}
		switch tooLong := failures.isTooLong(now, err); {
		case tooLong:
			all.endAll(err)
		case err == nil:
			position, pause = changes.Next, searchPause
			all.requestChanged(changes)
			if now.Sub(swept) >= max(sweepEvery, time.Duration(cachedEntities)*sweepPerEntity) {
				swept = now
				all.eachFollowed(all.sweep)
			}
		}
		all.unlockAndStart()
		_ = await.Sleep(life, sys, pause) // countOrStop notices if life is cancelled
	}
}

// sweep schedules the periodic refresh of v, which happens even if no change was found. The caller
// must hold all.mu.
func (all *followers) sweep(v *followedEntity) {
	v.sweeps++
	if v.bytes > largeState && v.sweeps%sweepsPerLargeCheck != 0 {
		all.poll(v)
	} else {
		all.request(v)
	}
}

// countOrStop returns the number of followed entities, or 0 if the node is stopping. If the result
// is 0, the search goroutine must exit.
func (all *followers) countOrStop() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of.cfg.Life.Err() != nil {
		return 0
	}
	all.searching = len(all.cachedEntities) > 0
	return len(all.cachedEntities)
}

// requestChanged schedules a new read of the state of each followed entity that is listed in
// changes.IDs. If changes.All is set, it has all followed entities checked for new events. The
// caller must hold all.mu.
func (all *followers) requestChanged(changes states.Changes) {
	if changes.All {
		all.eachFollowed(all.poll)
	}
	prefix := all.of.persistenceID("")
	for _, id := range changes.IDs {
		for _, view := range []view{stateView, tailView} {
			if v := all.cachedEntities[followedKey{strings.TrimPrefix(id, prefix), view}]; v != nil {
				all.request(v)
			}
		}
	}
}
