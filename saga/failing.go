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
	// failingLasts is how long a saga counts as failing after its next attempt should have begun or ended.
	// The saga may have moved to another node.
	failingLasts = 30 * time.Second
	maxFailing   = 10_000
)

// failing counts the sagas of a node that keep failing, also while they are out of memory.
type failing struct {
	mu    sync.Mutex
	until map[string]time.Time // by the id of the saga
	last  string
}

// observe takes the events that a saga has just stored.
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

// attempting keeps a failing saga counted during an attempt that may take until end.
func (f *failing) attempting(id string, end time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.until[id]; known {
		f.until[id] = end.Add(failingLasts)
	}
}

// count returns the number of failing sagas, and the last failure unless there are none.
func (f *failing) count(now time.Time) (int, string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.until, func(_ string, until time.Time) bool { return now.After(until) })
	if len(f.until) == 0 {
		return 0, ""
	}
	return len(f.until), f.last
}
