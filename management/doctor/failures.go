package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// An actor is in a crash loop after minCrashes failures, each within maxCrashGap of the previous
	// one. The gap allows for the longest default backoff.
	minCrashes, maxCrashGap = 5, 45 * time.Second
	// The loop has ended if the actor hasn't failed for three of its last gaps, but at least for
	// minCrashQuiet and at most for maxCrashGap.
	minCrashQuiet = 10 * time.Second
	// So many failures within minCrashQuiet are a loop even if each is that of another actor.
	minMassFailures = 20
)

// crashLoops describes the actors that keep failing. failures are in the order of time.
func crashLoops(failures []actor.FailureRecord, now time.Time) (all []string) {
	type streak struct {
		count int
		gap   time.Duration
		last  actor.FailureRecord
	}
	streaks, recent := map[string]streak{}, 0
	for _, f := range failures {
		path := f.Path
		if at := strings.LastIndex(path, "/$"); at >= 0 && !strings.Contains(path[at+1:], "/") {
			path = path[:at] + "/$*" // the replacement of an actor without a name has another path
		}
		next := streak{count: 1, last: f}
		if s, ok := streaks[path]; ok && f.Time.Sub(s.last.Time) <= maxCrashGap {
			next.count, next.gap = s.count+1, f.Time.Sub(s.last.Time)
		}
		streaks[path] = next
		if now.Sub(f.Time) < minCrashQuiet {
			recent++
		}
	}
	for _, path := range slices.Sorted(maps.Keys(streaks)) {
		if s := streaks[path]; s.count >= minCrashes && now.Sub(s.last.Time) < min(max(3*s.gap, minCrashQuiet), maxCrashGap) {
			all = append(all, fmt.Sprintf("%s (%s)", s.last.Path, excerpt(fmt.Sprint(s.last.Err))))
		}
	}
	if all == nil && recent >= minMassFailures {
		last := failures[len(failures)-1]
		return []string{fmt.Sprintf("many different ones, last %s (%s)", last.Path, excerpt(fmt.Sprint(last.Err)))}
	}
	return all
}

// journalFailures notices that event-sourced actors can't use their store, also on nodes whose
// management doesn't know the journal.
type journalFailures struct {
	sys *actor.System

	mu          sync.Mutex
	err         error // of the last failure; nil: the store has worked since
	at          time.Time
	successes   uint64 // at that time
	checkFailed bool   // the last check of the journal has failed
}

func (j *journalFailures) Deliver(event any, _ actor.PID) error {
	e, ok := event.(persistence.Failed)
	if ok && health.StoreFailure(e.Err) {
		successes := j.countSuccesses()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.err, j.at, j.successes = e.Err, j.sys.Clock().Now(), successes
	}
	return nil
}

func (j *journalFailures) countSuccesses() uint64 {
	s := persistence.StatsOf(j.sys)
	return s.Writes + s.Recoveries
}

// checked takes the latest results of the checks. A journal that has recovered ends the failure, even
// if no actor has used it since.
func (j *journalFailures) checked(r health.Result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fails := len(r.Journal) > 0
	if j.checkFailed && !fails {
		j.err = nil
	}
	j.checkFailed = fails
}

// reason returns the last failure, unless the store has worked since, or nobody has tried for long.
func (j *journalFailures) reason(now time.Time) string {
	successes := j.countSuccesses()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.err == nil || successes > j.successes || now.Sub(j.at) > maxCrashGap {
		j.err = nil
		return ""
	}
	return excerpt(fmt.Sprint(j.err))
}
