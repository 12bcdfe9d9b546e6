package journals

// FittingPrefix returns a prefix of events that journal accepts in one append. If journal is a
// persistence.AppendChecker, it halves the list until it fits; otherwise it returns all
// events. The first event is always included, so that Append reports the error if that event alone
// is too large.
//
// J and E are persistence.Journal and persistence.Event, which this package can't import.
func FittingPrefix[J, E any](journal J, id string, events []E) []E {
	checker, limited := any(UnwrapBreakers(journal)).(interface{ CheckAppendLimits(string, []E) error })
	for limited && len(events) > 1 && checker.CheckAppendLimits(id, events) != nil {
		events = events[:len(events)/2]
	}
	return events
}
