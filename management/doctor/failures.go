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
	// minCrashQuiet is the minimum time without a failure after which a crash loop counts as over.
	// The required time is three times the gap between the actor's last two failures, clamped to
	// [minCrashQuiet, maxCrashGap].
	minCrashQuiet = 10 * time.Second
	// minMassFailures is the number of failures within minCrashQuiet that is reported as a crash
	// loop even if each failure is in a different actor.
	minMassFailures = 20
)

// crashLoops returns the path and latest error of each actor that is in a crash loop. failures must
// be sorted oldest first.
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
			path = path[:at] + "/$*" // group anonymous siblings, because each replacement has a new name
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

// journalFailures detects a journal outage from the failures of event-sourced actors. It doesn't
// depend on the journal's health check, which exists only if management.Config.Journal is set.
type journalFailures struct {
	sys *actor.System

	mu  sync.Mutex
	err error // latest journal error; nil once the journal has recovered
	at  time.Time
	// successes is the node's count of successful journal writes and recoveries at the time of the
	// latest journal error. A higher count later shows that the journal works again.
	successes   uint64
	checkFailed bool // the journal's latest health check failed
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

// checked records the latest health check results r. If the journal's check passes after having
// failed, it clears the recorded error, even if no actor has used the journal since.
func (j *journalFailures) checked(r health.Result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fails := len(r.Journal) > 0
	if j.checkFailed && !fails {
		j.err = nil
	}
	j.checkFailed = fails
}

// reason returns the text of the latest journal error. It returns "" if there is none, if a write
// or recovery has succeeded since, or if the error is older than maxCrashGap.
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
