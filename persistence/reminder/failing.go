package reminder

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

const (
	// failingAfter is the number of consecutive failed deliveries after which a reminder is
	// reported as failing.
	failingAfter = 3
	// maxFailing is the maximum number of failing reminders that one worker tracks. maxCause limits
	// the error text kept for each of them, in bytes.
	maxFailing = 2000
	maxCause   = 400
)

// failing tracks the reminders of one worker whose deliveries fail repeatedly, for the doctor's
// report. Any node may cancel a reminder, so the worker learns of a cancellation only by reading
// the store. The zero value is ready for use.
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
	next time.Time // upper bound on the time of the next delivery attempt
	// lastRead is the serial number of the worker's last read of the store that returned this
	// reminder.
	lastRead int
	// number is the serial number of the reminder's latest failure on this worker. It is 0 if the
	// reminder has failed only on other workers.
	number int
	text   string
}

// failingSummary summarises the reminders of one or more workers whose deliveries fail repeatedly.
type failingSummary struct {
	count   int
	atLeast bool
	// last describes the latest failed delivery. It is empty if all failures happened on other
	// workers.
	last string
}

// track returns the entry for r's occurrence, and creates it if necessary. It returns nil if a new
// entry would exceed maxFailing.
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

// failed records that a delivery of r has failed with cause. Failures are ignored until the
// occurrence has failed failingAfter times.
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

// writing updates the failing reminders from changes that are about to be stored. It records the
// next attempt of those that still fail, and forgets the others.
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

// read updates the failing reminders from a read of the store, and returns their summary. items are
// the earliest reminders of a period, and most is the number that was requested. A tracked reminder
// that should be among items but isn't has been cancelled or replaced, and is forgotten.
func (f *failing) read(items []core.Item, most int, within core.Period) (s failingSummary) {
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
		case entry.lastRead != f.reads && within.Contains(entry.next) && (len(items) < most || entry.next.Before(items[len(items)-1].At)):
			delete(f.all, id)
		case entry.number > latest:
			latest, s.last = entry.number, entry.text
		}
	}
	if len(f.all) == 0 {
		f.all = nil // free the memory, because maps don't shrink
	}
	s.count, s.atLeast = len(f.all), len(f.all) == maxFailing
	return s
}

// plus returns the combination of two workers' summaries.
func (s failingSummary) plus(other failingSummary) failingSummary {
	return failingSummary{s.count + other.count, s.atLeast || other.atLeast, cmp.Or(s.last, other.last)}
}

// err returns an error that describes the failing reminders for the doctor, or nil if there are
// none.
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
