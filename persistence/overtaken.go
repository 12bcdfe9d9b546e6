package persistence

import "slices"

// The deliveries to one entity have ascending numbers, so the window needs only the highest. But if that
// entity confirms them early and forwards them, a later one may overtake an earlier one, for example
// during a retry. The receiver therefore also keeps the last numbers that it has stored. A replay of the
// journal restores them. Snapshots and durable states hold only the highest.

// maxStoredNumbers limits how many deliveries of one sender may overtake another.
const maxStoredNumbers = 64

// storedNumbers lists the deliveries of one sender that an entity has stored, from some point on.
type storedNumbers struct {
	after   uint64   // nothing is known about the numbers up to this one
	numbers []uint64 // ascending
}

// lacks reports whether the delivery with the given number certainly isn't stored. s may be nil.
func (s *storedNumbers) lacks(number uint64) bool {
	return s != nil && number > s.after && !slices.Contains(s.numbers, number)
}

func (s *storedNumbers) add(number uint64) {
	if !s.lacks(number) {
		return
	}
	at, _ := slices.BinarySearch(s.numbers, number)
	if len(s.numbers) < maxStoredNumbers {
		s.numbers = slices.Insert(s.numbers, at, number)
		return
	}
	if at == 0 {
		s.after = number
		return
	}
	s.after = s.numbers[0]
	copy(s.numbers, s.numbers[1:at])
	s.numbers[at-1] = number
}

// addInAnyOrder is like [dedupWindow.add], for a command that may have been forwarded. The window must
// have seen all of the entity's earlier commands, either one by one or as a summary.
func (w *dedupWindow) addInAnyOrder(o outcome, r *run) {
	if !o.Origin.IsDelivery() || o.Number == 0 {
		w.add(o, r)
		return
	}
	number, stored := o.Number, (*storedNumbers)(nil)
	var earlier *entry
	if !w.isEmpty() {
		earlier = w.peek(keyOf(o))
	}
	switch {
	case earlier == nil:
		stored = &storedNumbers{}
	case earlier.stored == nil:
		stored = &storedNumbers{after: earlier.Number}
	default:
		stored = earlier.stored
	}
	if earlier.covers(number) { // the entry keeps its highest number, and the reply that belongs to it
		o.Number, o.Values, o.Request = earlier.Number, earlier.Values, earlier.Request
	}
	stored.add(number)
	if e := w.add(o, r); e != nil {
		e.stored = stored
	}
}
