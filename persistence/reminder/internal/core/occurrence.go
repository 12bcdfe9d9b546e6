package core

import "time"

// Latest returns the last time that a reminder can have: stores keep nanoseconds in 64 bits.
func Latest() time.Time { return time.Date(2262, 1, 1, 0, 0, 0, 0, time.UTC) }

// Item is a record, and what its reader has found out about it.
type Item struct {
	Record
	// Reminder is the key under which the reminder was set. It differs from Key if the record is
	// the last occurrence of a reminder that was replaced during its delivery.
	Reminder Key
	// Size is the length of the whole payload, of which the record may have only the beginning.
	Size int
	// Calendar returns the first occurrence after a time, or the zero time if there is none. It
	// is nil unless the reminder repeats by the calendar.
	Calendar func(after time.Time) time.Time
	// Predecessor is when the reminder that this one has replaced is tried next; zero if there
	// is none to wait for. Unchecked says that the reader hasn't looked.
	Predecessor time.Time
	Unchecked   bool
	// Err says why the record can't be understood. Its delivery must fail.
	Err error
}

func (i Item) replaced() bool { return i.Key != i.Reminder }

// Before an occurrence is delivered, the store gets a mark that the delivery has begun, and of how
// many missed occurrences it stands for. The mark is At - Due modulo markUnit: 0 before the delivery,
// and then 1 + Missed nanoseconds. In this form every Store keeps it, and releases that don't know it
// see a delay of less than a millisecond.
const (
	markUnit = time.Millisecond
	// maxMissed and maxCalendarMissed limit how many occurrences one delivery stands for. The
	// next delivery has the rest. Occurrences in a calendar are counted one by one.
	maxMissed         = int(markUnit) - 2
	maxCalendarMissed = 20_000
	// skewMax is how far the clock of the node that made a mark may be ahead.
	skewMax = time.Minute
)

func (o Occurrence) mark() time.Duration { return max(0, o.At.Sub(o.Due)%markUnit) }

// scheduled returns the first time from at on that has the given mark, if its mark is left aside.
func (o Occurrence) scheduled(at time.Time, mark time.Duration) time.Time {
	if at.After(Latest()) {
		at = Latest()
	}
	delay := max(0, at.Sub(o.Due))
	if rest := delay % markUnit; rest > 0 {
		return o.Due.Add(delay).Add(markUnit - rest + mark)
	}
	return o.Due.Add(delay).Add(mark)
}

// tryAt returns when the next delivery is tried.
func (o Occurrence) tryAt() time.Time { return o.At.Add(-o.mark()) }

// Begun reports whether the delivery of the occurrence may have begun. A release that doesn't know
// marks leaves a random one when it schedules a retry; it is recognized by an impossible count.
func (i Item) Begun(now time.Time) bool {
	missed := int(i.mark()) - 1
	if missed <= 0 || i.Err != nil {
		return missed >= 0
	}
	possible, _ := i.advance(missed, now.Add(skewMax))
	return possible == missed
}

// advance counts the occurrences after Due up to until, but no more than most. It also returns the
// occurrence that follows them, or the zero time if there is none.
func (i Item) advance(most int, until time.Time) (n int, next time.Time) {
	switch {
	case i.Calendar != nil:
		most = min(most, maxCalendarMissed)
		for next = i.Calendar(i.Due); n < most && !next.IsZero() && !next.After(until); n++ {
			next = i.Calendar(next)
		}
	case i.Every > 0:
		n = int(min(max(0, until.Sub(i.Due)/i.Every), time.Duration(most)))
		next = i.Due.Add(time.Duration(n) * i.Every).Add(i.Every) // in two steps, because the sum may overflow
	}
	if next.After(Latest()) {
		next = time.Time{}
	}
	return n, next
}

// change returns the change to another occurrence, or to another state of this one.
func (i Item) change(next Occurrence) Change {
	return Change{Key: i.Key, Revision: i.Revision, Due: i.Due, Next: next}
}

// begin is the change that precedes the first delivery of an occurrence.
func (i Item) begin(now time.Time) Change {
	missed, _ := i.advance(maxMissed, now)
	return i.change(Occurrence{Due: i.Due, At: i.scheduled(i.tryAt(), time.Duration(missed+1)), Tries: i.Tries})
}

// postpone is the change that puts a reminder behind its predecessor.
func (i Item) postpone() Change {
	return i.change(Occurrence{Due: i.Due, At: i.scheduled(i.Predecessor.Add(time.Nanosecond), 0), Tries: i.Tries})
}

// Delivery is an occurrence that is due.
type Delivery struct {
	Item
	// Missed is how many later occurrences were due when the first try began. This delivery
	// stands for them.
	Missed int
}

func newDelivery(i Item) Delivery { return Delivery{Item: i, Missed: max(0, int(i.mark())-1)} }

// done is the change after the entity has confirmed d.
func (d Delivery) done() Change {
	_, next := d.advance(d.Missed, Latest())
	if next.IsZero() || d.replaced() {
		return d.change(Occurrence{})
	}
	return d.change(Occurrence{Due: next, At: next})
}

// again is the change after a delivery has failed.
func (d Delivery) again(at time.Time) Change {
	return d.change(Occurrence{Due: d.Due, At: d.scheduled(at, d.mark()), Tries: d.Tries + 1})
}
