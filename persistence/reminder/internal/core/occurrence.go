package core

import "time"

// Latest returns the latest time for which a reminder can be scheduled. The limit exists because
// stores keep times as 64-bit Unix nanoseconds.
func Latest() time.Time { return time.Date(2262, 1, 1, 0, 0, 0, 0, time.UTC) }

// Item is a stored reminder together with the metadata that the worker has decoded or looked up for
// it.
type Item struct {
	Record
	// Reminder is the key under which the application set the reminder. It differs from Key if the
	// record is an unconfirmed occurrence that was moved because the reminder was set again.
	Reminder Key
	// Size is the length of the full payload. The Payload field may hold only a prefix.
	Size int
	// Calendar returns the reminder's first occurrence later than after, or the zero time if there
	// is none. It is nil unless the reminder has a cron expression.
	Calendar func(after time.Time) time.Time
	// Predecessor matters if the application set this reminder again while the old one was being
	// delivered. The old delivery must finish first, so it continues in a record of its own.
	// Predecessor is the time of that record's next delivery attempt, or zero if there is none.
	Predecessor time.Time
	// Unchecked is set if such a record may exist, but the worker hasn't read it because this
	// reminder isn't due soon. A zero Predecessor then means "unknown".
	Unchecked bool
	// Err is the error from decoding the record's metadata. If it is set, the delivery must fail.
	Err error
}

func (i Item) replaced() bool { return i.Key != i.Reminder }

// A delivery that is repeated after a crash must report the same number of missed occurrences as
// the first attempt. So before that attempt, the worker stores that the delivery has begun, and the
// number. A Record has no field for either, and custom stores wouldn't save a new one. Both are
// therefore kept in the nanoseconds of At, as the "mark".
//
// The delay from Due to the next attempt is always rounded up to whole milliseconds, which leaves
// the remainder of At - Due free for the mark:
//
//	At = Due              the delivery hasn't begun
//	At = Due + 1ns        it has begun, and no occurrence was missed
//	At = Due + 4ns        it has begun, and 3 occurrences were missed
//	At = Due + 2s + 4ns   the same, and the next attempt is 2s after Due
//
// A release that doesn't know about marks merely delivers less than a millisecond later.
const (
	// markUnit is the unit to which delays are rounded. Every mark is smaller.
	markUnit = time.Millisecond
	// maxMissed and maxCalendarMissed limit the missed occurrences that one delivery reports; the
	// next delivery reports the rest. The limit for cron reminders is lower because their
	// occurrences must be counted one by one.
	maxMissed         = int(markUnit) - 2
	maxCalendarMissed = 20_000
	// skewMax is how far ahead the clock of another node may have been when that node marked a
	// delivery as begun.
	skewMax = time.Minute
)

// mark returns 0 if the delivery hasn't begun, and otherwise 1 + the number of missed occurrences.
func (o Occurrence) mark() time.Duration { return max(0, o.At.Sub(o.Due)%markUnit) }

// scheduled returns the value to store in At so that the next attempt is no earlier than at, and
// the record carries the given mark. It rounds the delay since Due up to whole milliseconds first,
// because any nanoseconds left in the delay would be read back as part of the mark.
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

// tryAt returns the time of the next delivery attempt: At without the nanoseconds that mark the
// delivery as begun.
func (o Occurrence) tryAt() time.Time { return o.At.Add(-o.mark()) }

// Begun reports whether the delivery of the occurrence may have begun, according to its mark.
//
// Older releases don't round the time of a retry, so their records can have random nanoseconds that
// look like a mark. Begun therefore believes a mark only if that many occurrences can have been
// missed by now. For example, a mark of 500 missed occurrences is false if an hourly reminder was
// due two hours ago.
func (i Item) Begun(now time.Time) bool {
	missed := int(i.mark()) - 1
	if missed <= 0 || i.Err != nil {
		return missed >= 0
	}
	possible, _ := i.advance(missed, now.Add(skewMax))
	return possible == missed
}

// advance returns the number n of occurrences after Due and no later than until, capped at most.
// next is the occurrence after those n, or the zero time if there is none.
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

// change returns a Change that replaces i's current occurrence with next.
func (i Item) change(next Occurrence) Change {
	return Change{Key: i.Key, Revision: i.Revision, Due: i.Due, Next: next}
}

// begin returns the Change that marks the occurrence as begun and fixes its count of missed
// occurrences. It is stored before the first delivery attempt.
func (i Item) begin(now time.Time) Change {
	missed, _ := i.advance(maxMissed, now)
	return i.change(Occurrence{Due: i.Due, At: i.scheduled(i.tryAt(), time.Duration(missed+1)), Tries: i.Tries})
}

// postpone is used when i has replaced a reminder whose delivery is still unconfirmed. It returns
// the Change that reschedules i to just after the next attempt at that delivery.
func (i Item) postpone() Change {
	return i.change(Occurrence{Due: i.Due, At: i.scheduled(i.Predecessor.Add(time.Nanosecond), 0), Tries: i.Tries})
}

// Delivery is a due occurrence of a reminder, to be sent to its entity.
type Delivery struct {
	Item
	// Missed is the number of later occurrences that were already due when the first attempt began.
	// They aren't delivered separately.
	Missed int
}

func newDelivery(i Item) Delivery { return Delivery{Item: i, Missed: max(0, int(i.mark())-1)} }

// done returns the Change to store after the entity has confirmed d. It schedules the next
// occurrence, or removes the record if there is none.
func (d Delivery) done() Change {
	_, next := d.advance(d.Missed, Latest())
	if next.IsZero() || d.replaced() {
		return d.change(Occurrence{})
	}
	return d.change(Occurrence{Due: next, At: next})
}

// again returns the Change that counts a failed delivery and schedules a retry for the time at.
func (d Delivery) again(at time.Time) Change {
	return d.change(Occurrence{Due: d.Due, At: d.scheduled(at, d.mark()), Tries: d.Tries + 1})
}
