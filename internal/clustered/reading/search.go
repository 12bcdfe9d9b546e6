package reading

import (
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/states"
)

const (
	// eventsPerRead is about how many events of a search for changes cost the store as much as one read of an entity.
	eventsPerRead = 32
	// maxSearchEvents limits the events, and so the memory, of one search.
	maxSearchEvents = 8192
	// searchPause is the time between two searches, in which changes accumulate.
	searchPause = 10 * time.Millisecond
	// All views are refreshed every sweepEvery, or every sweepPerView for each view if that is longer. So followers also advance if the
	// search misses their events, as behind a journal that changes ids, and they notice lost events.
	sweepEvery, sweepPerView = 5 * time.Second, 10 * time.Millisecond
	// The check for lost events may read a whole state. So a state of more than largeState bytes gets it
	// only in one of sweepsPerLargeCheck sweeps, and the other sweeps compare its sequence number.
	largeState, sweepsPerLargeCheck = 16 << 10, 12
)

// search requests a refresh of each view whose entity has changed, until no view is left.
func (all *followers) search() {
	sys, life := all.of.sys, all.of.cfg.Life
	var position states.Position
	var failures outage
	swept := sys.Clock().Now()
	for views := all.countOrStop(); views > 0; views = all.countOrStop() {
		changes, err := all.of.changes.AwaitChanges(life, position, min(views*eventsPerRead, maxSearchEvents))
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
			if now.Sub(swept) >= max(sweepEvery, time.Duration(views)*sweepPerView) {
				swept = now
				all.eachView(all.sweep)
			}
		}
		all.unlockAndStart()
		_ = await.Sleep(life, sys, pause) // countOrStop notices the end of life
	}
}

// sweep makes a view due, although the search has reported no change. The caller holds mu.
func (all *followers) sweep(v *view) {
	v.sweeps++
	if v.bytes > largeState && v.sweeps%sweepsPerLargeCheck != 0 {
		all.poll(v)
	} else {
		all.request(v)
	}
}

// countOrStop returns the number of views. With none, the search must end.
func (all *followers) countOrStop() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of.cfg.Life.Err() != nil {
		return 0
	}
	all.searching = len(all.views) > 0
	return len(all.views)
}

// requestChanged makes the views of the changed entities due. The caller holds mu.
func (all *followers) requestChanged(changes states.Changes) {
	if changes.All {
		all.eachView(all.poll)
	}
	prefix := all.of.persistenceID("")
	for _, id := range changes.IDs {
		if v := all.views[strings.TrimPrefix(id, prefix)]; v != nil {
			all.request(v)
		}
	}
}
