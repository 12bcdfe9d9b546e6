package saver

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/outlet"
)

const (
	// aheadMin is how many states may be ahead of the store, however few it has accepted lately.
	aheadMin = 100
	// warnEvery is the shortest time between two warnings about saves that keep failing.
	warnEvery = 10 * time.Second
	// namedMax is the number of entities that a report of unsaved states lists by id.
	namedMax = 5
)

// Saver keeps the states of one entity type on this host in a store. It is safe for concurrent use.
type Saver struct {
	sys     *actor.System
	name    string
	store   warm.Store
	outlets *outlet.Group
	losses  *warm.Losses
	life    context.Context // ends when the node stops
	end     context.CancelFunc

	mu           sync.Mutex
	loads, saves queue
	unsaved      list.List // holds the time.Time of each unsaved state's first unsaved change, oldest first
	ahead        int       // the number of states for which saving.State.IsAhead is true
	lately       tally     // the successful saves
	stats        Stats
	saveErr      error // the result of the latest save
	// failingSince and failedAt are the times of the first and the latest of the calls that stats.LastError stands for.
	failingSince, failedAt time.Time
	warnedAt               time.Time
	abandoned              int      // the number of states that were dropped while the node was stopping
	abandonedIDs           []string // the first of them
}

// Stats describes the work of a [Saver]. sharding.SaveStats documents the fields.
type Stats struct {
	Saves, Failures, Conflicts, Dropped uint64
	Unsaved                             int
	OldestUnsaved, FailingFor           time.Duration
	LastError                           string
}

// New returns the saver for the entity type name.
func New(sys *actor.System, name string, store warm.Store, outlets *outlet.Group, losses *warm.Losses) *Saver {
	v := &Saver{sys: sys, name: name, store: store, outlets: outlets, losses: losses}
	v.life, v.end = context.WithCancel(context.Background())
	// Write-behind has to progress even under a steady stream of requests. A remembered entity's load needn't.
	v.saves.takesTurns = true
	return v
}

// Close cancels the calls of the store. Call it when all shards have been released.
func (v *Saver) Close() { v.end() }

func (v *Saver) now() time.Time { return v.sys.Clock().Now() }

// Stats returns the current statistics.
func (v *Saver) Stats() Stats {
	v.mu.Lock()
	defer v.mu.Unlock()
	stats, now := v.stats, v.now()
	stats.Unsaved = v.unsaved.Len()
	if oldest := v.unsaved.Front(); oldest != nil {
		stats.OldestUnsaved = now.Sub(oldest.Value.(time.Time))
	}
	if now.Sub(v.failedAt) > failureLasts {
		stats.LastError = ""
	} else if stats.LastError != "" {
		stats.FailingFor = v.failedAt.Sub(v.failingSince) // a single failure proves no outage
	}
	return stats
}

// IsSaving reports whether it is worth waiting for the saves in progress: the store has accepted a state in the
// last seconds, or it hasn't failed, and may only be slow.
func (v *Saver) IsSaving() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.now()
	return v.saves.calls > 0 && v.saveErr == nil && now.Sub(v.saves.admittedAt) < callTimeout || v.lately.add(now, 0) > 0
}

// isBehind reports whether the store works, but would need more than a few seconds to catch up.
func (v *Saver) isBehind() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.saveErr == nil && v.ahead >= aheadMin && v.ahead >= v.lately.add(v.now(), 0)
}

// failureLasts is how long the store counts as failing after a failed call, if no other call follows.
const failureLasts = time.Minute

// noteCall records the result of a load or a save. A conflict shows that the store works.
func (v *Saver) noteCall(isSave bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.now()
	switch {
	case err != nil && !isRefusal(err):
		if v.stats.LastError == "" || now.Sub(v.failedAt) > failureLasts {
			v.failingSince = now
		}
		v.stats.Failures++
		v.stats.LastError, v.failedAt = err.Error(), now
		if isSave {
			v.saveErr = err
		}
	case isSave:
		v.stats.LastError, v.saveErr = "", nil
		if err == nil {
			v.stats.Saves++
			v.lately.add(now, 1)
		}
	case v.saveErr == nil: // a store that has become read-only still loads
		v.stats.LastError = ""
	}
}

func (v *Saver) noteConflict() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stats.Conflicts++
}

// noteStuck logs that the saves of a state keep failing, although it can't be given up.
func (v *Saver) noteStuck(id string, cause error) {
	v.mu.Lock()
	now := v.now()
	isDue := now.Sub(v.warnedAt) >= warnEvery
	if isDue {
		v.warnedAt = now
	}
	v.mu.Unlock()
	if isDue {
		v.sys.Log().Warn().Str("sharding", v.name).Str("entity", id).Err(cause).
			Msg("states can't be saved; they stay in memory, and their saves are repeated")
	}
}

// NoteDropped counts and logs that changes of an entity won't be saved. If the node is stopping, its Stop
// reports that too, unless it was downed: that is then the cause, and an error of Stop would hide it.
func (v *Saver) NoteDropped(reason warm.Reason, id string, cause error) {
	v.losses.Add(reason, 1, fmt.Errorf("entity %.100q: %w", id, cause))
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stats.Dropped++
	if reason != warm.Unsaved || !v.sys.Stopping() || component.IsOutsideCluster(v.sys) {
		return
	}
	v.abandoned++
	if len(v.abandonedIDs) < namedMax {
		v.abandonedIDs = append(v.abandonedIDs, id)
	}
	access.System(v.sys).Budget.SetCutOff("saves of "+v.name,
		fmt.Sprintf("saving %d states of %s, such as those of %.100q (%v)", v.abandoned, v.name, v.abandonedIDs, cause))
}

// tally counts the events of the last two to three seconds.
type tally struct {
	second int64  // the Unix time of counts[0]
	counts [3]int // the events in that second, and in the two before
}

func (t *tally) add(now time.Time, n int) (sum int) {
	for t.second = max(min(t.second, now.Unix()), now.Unix()-int64(len(t.counts))); t.second < now.Unix(); t.second++ {
		t.counts = [3]int{0, t.counts[0], t.counts[1]}
	}
	t.counts[0] += n
	return t.counts[0] + t.counts[1] + t.counts[2]
}
