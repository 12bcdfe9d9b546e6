package saga

import (
	"fmt"
	"maps"
	"sync"
	"time"
)

const (
	// failingAfter is the number of failed attempts in a row from which a saga counts as failing.
	failingAfter = 3
	// failingLasts is how long a saga still counts as failing after its next attempt should have
	// begun or ended. The entry has to expire, because the saga may have moved to another node.
	failingLasts = 30 * time.Second
	maxFailing   = 10_000
)

// failing tracks the sagas on this node whose current step keeps failing, including those that are
// passivated between attempts.
type failing struct {
	mu    sync.Mutex
	until map[string]time.Time // when each saga stops counting as failing, by saga id
	last  string
}

// observe updates the set of failing sagas from the events that e has just stored.
func (f *failing) observe(e *entity, events []event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, ev := range events {
		switch {
		case ev.Kind == eventFailed && e.failures >= failingAfter:
			if f.until == nil {
				f.until = map[string]time.Time{}
			}
			if _, known := f.until[e.id]; known || len(f.until) < maxFailing {
				f.until[e.id] = ev.until().Add(failingLasts)
			}
			f.last = fmt.Sprintf("step %s: %s", ev.Step, ev.Failure.text())
		case e.failures == 0 || ev.Kind == eventParked || e.status().finished():
			delete(f.until, e.id)
		}
	}
}

// attempting keeps the saga id in the set of failing sagas during a retry that may run until end.
// Entries of that set expire, so it postpones the expiry until after end. It does nothing if the
// saga isn't in the set.
func (f *failing) attempting(id string, end time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.until[id]; known {
		f.until[id] = end.Add(failingLasts)
	}
}

// count returns the number of failing sagas and a description of the latest failure. The
// description is empty if the number is 0.
func (f *failing) count(now time.Time) (int, string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.until, func(_ string, until time.Time) bool { return now.After(until) })
	if len(f.until) == 0 {
		return 0, ""
	}
	return len(f.until), f.last
}
