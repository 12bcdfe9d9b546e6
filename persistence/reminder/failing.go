package reminder

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

const (
	// failingAfter is the number of failed deliveries in a row from which a reminder counts as failing.
	failingAfter = 3
	// maxFailing is where the count of a worker stops, and maxCause limits the text for each reminder, in bytes.
	maxFailing = 2000
	maxCause   = 400
)

// failing has the reminders of a worker that fail again and again. Any node may cancel a reminder, so only the store can
// tell that a reminder is gone. The zero value is ready for use.
type failing struct {
	all      map[occurrenceID]*failure
	reads    int
	failures int
}

type occurrenceID struct {
	Key
	revision string
	due      int64
}

func occurrenceOf(r Record) occurrenceID { return occurrenceID{r.Key, r.Revision, r.Due.UnixNano()} }

type failure struct {
	next     time.Time // the time of the next delivery, or later
	lastRead int       // the number of the last read that has returned the reminder
	number   int       // among the failures of the worker; 0 if only another worker has tried
	text     string
}

// failingSummary is what a worker reports about its failing reminders.
type failingSummary struct {
	count   int
	atLeast bool
	last    string // describes the latest failure; empty if only other workers have tried
}

// track returns the entry of a reminder, or nil if there is no room.
func (f *failing) track(r Record) *failure {
	id := occurrenceOf(r)
	if f.all[id] == nil && len(f.all) < maxFailing {
		if f.all == nil {
			f.all = map[occurrenceID]*failure{}
		}
		f.all[id] = &failure{next: r.At}
	}
	return f.all[id]
}

// failed takes a delivery that wasn't confirmed.
func (f *failing) failed(r Record, cause error) {
	if r.Tries+1 < failingAfter {
		return
	}
	if entry := f.track(r); entry != nil {
		f.failures++
		text := fmt.Sprintf("%q of %q: %v", nameOf(r), r.Entity, cause)
		entry.next, entry.number = core.Latest(), f.failures
		entry.text = strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxCause)], ""))
	}
}

// writing takes the outcomes of deliveries.
func (f *failing) writing(changes []Change) {
	if len(f.all) == 0 {
		return
	}
	for _, c := range changes {
		id := occurrenceID{c.Key, c.Revision, c.Due.UnixNano()}
		if entry := f.all[id]; entry != nil && c.Next.Tries >= failingAfter {
			entry.next = c.Next.At
		} else {
			delete(f.all, id)
		}
	}
}

// read takes the first reminders of the store, of which most were requested, and forgets the failing reminders that should
// have been among them.
func (f *failing) read(items []core.Item, most int) (s failingSummary) {
	f.reads++
	for _, i := range items {
		if i.Tries < failingAfter-1 {
			continue
		}
		entry := f.all[occurrenceOf(i.Record)] // the last failure may not be stored yet
		if i.Tries >= failingAfter {
			entry = f.track(i.Record)
		}
		if entry != nil {
			entry.lastRead = f.reads
		}
	}
	latest := 0
	for id, entry := range f.all { //det:ok the numbers of the failures differ
		switch {
		case entry.lastRead != f.reads && (len(items) < most || entry.next.Before(items[len(items)-1].At)):
			delete(f.all, id)
		case entry.number > latest:
			latest, s.last = entry.number, entry.text
		}
	}
	if len(f.all) == 0 {
		f.all = nil // a map keeps the memory of a burst
	}
	s.count, s.atLeast = len(f.all), len(f.all) == maxFailing
	return s
}

// plus returns the summary of two workers.
func (s failingSummary) plus(other failingSummary) failingSummary {
	return failingSummary{s.count + other.count, s.atLeast || other.atLeast, cmp.Or(s.last, other.last)}
}

// err returns the fault for the doctor, or nil.
func (s failingSummary) err() error {
	count := fmt.Sprint(s.count)
	if s.atLeast {
		count = "at least " + count
	}
	switch {
	case s.count == 0:
		return nil
	case s.last == "":
		return fmt.Errorf("%s, whose next delivery will show the cause", count)
	}
	return fmt.Errorf("%s, such as %s", count, s.last)
}
