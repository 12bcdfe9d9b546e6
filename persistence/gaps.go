package persistence

import "github.com/troupe-go/troupe/internal/storage/journals"

// The deliveries to one entity have ascending numbers, so the highest would usually suffice. But if the
// program confirms them before they are stored, a later one may overtake an earlier one, for example
// during a retry. The window therefore also keeps the gaps between the last numbers that are stored.
// A replay of the journal restores them, and snapshots, durable states and deletions contain them.

// maxStoredGaps limits the bytes that the gaps of all senders add to a snapshot or an event. A durable state
// stores them with each change, and they must fit into one event beside [maxEntries] ids.
const maxStoredGaps = 12 << 10

// has reports whether the delivery with the given number certainly is stored. e may be nil.
func (e *entry) has(number uint64) bool {
	return e.covers(number) && !e.lacks(number) && !e.hasForgotten(number)
}

// lacks reports whether the delivery with the given number certainly isn't stored. e may be nil.
func (e *entry) lacks(number uint64) bool {
	if e == nil {
		return false
	}
	stored, known := e.Gaps.Has(e.Number, number)
	return known && !stored
}

// hasForgotten reports whether the gaps of e don't reach back to the given number. e may be nil.
func (e *entry) hasForgotten(number uint64) bool {
	if e == nil {
		return false
	}
	_, known := e.Gaps.Has(e.Number, number)
	return !known
}

// addInAnyOrder is like [dedupWindow.add], for a delivery, and updates the gaps. The window must
// have seen all of the entity's earlier commands, either one by one or as a summary.
func (w *dedupWindow) addInAnyOrder(o outcome, r *run) {
	if o.Number != 0 {
		var earlier outcome
		if e := w.peek(keyOf(o)); e != nil {
			earlier = e.outcome
		}
		o.Gaps = earlier.Gaps.With(earlier.Number, o.Number)
		if o.Number <= earlier.Number { // the entry keeps its highest number, and the reply that belongs to it
			o.Number, o.Values, o.Request = earlier.Number, earlier.Values, earlier.Request
		}
	}
	w.add(o, r)
}

// shortenGaps removes the oldest gaps of the longest lists, until those of all commands fit into
// [maxStoredGaps].
func shortenGaps(commands []outcome) {
	for limit := journals.MaxGaps; ; limit /= 2 {
		size := 0
		for i := range commands {
			if o := &commands[i]; len(o.Gaps.Bytes()) > 0 {
				o.Gaps = o.Gaps.Newest(limit)
				size += len(o.Gaps.Bytes()) + journals.GapsOverhead
			}
		}
		if size <= maxStoredGaps {
			return
		}
	}
}
