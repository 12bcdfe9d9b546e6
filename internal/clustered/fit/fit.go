package fit

import (
	"github.com/troupe-go/troupe/internal/base/unwrap"
	"github.com/troupe-go/troupe/persistence"
)

// Prefix returns the first events, as many as a [persistence.AppendChecker] takes in one append or down to half of that. For
// other journals it returns all events. The first event is always included, so that Append reports an event that is too large.
func Prefix(journal persistence.Journal, id string, events []persistence.Event) []persistence.Event {
	checker, limited := unwrap.Breakers(journal).(persistence.AppendChecker)
	for limited && len(events) > 1 && checker.CheckAppendLimits(id, events) != nil {
		events = events[:len(events)/2]
	}
	return events
}
