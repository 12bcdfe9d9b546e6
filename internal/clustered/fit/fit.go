package fit

import (
	"github.com/troupe-go/troupe/internal/base/unwrap"
	"github.com/troupe-go/troupe/persistence"
)

// Prefix returns a prefix of events that journal accepts in one append. If journal is a
// [persistence.AppendChecker], Prefix halves the list until it fits; otherwise it returns all
// events. The first event is always included, so that Append reports the error if that event alone
// is too large.
func Prefix(journal persistence.Journal, id string, events []persistence.Event) []persistence.Event {
	checker, limited := unwrap.Breakers(journal).(persistence.AppendChecker)
	for limited && len(events) > 1 && checker.CheckAppendLimits(id, events) != nil {
		events = events[:len(events)/2]
	}
	return events
}
