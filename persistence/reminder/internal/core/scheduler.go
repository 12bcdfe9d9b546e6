package core

import (
	"slices"
	"time"
)

// Config configures a [Scheduler].
type Config struct {
	// Slots is how many deliveries may be under way, or wait for their outcome to be stored.
	Slots int
	// Bytes is the size of their payloads from which no further delivery starts.
	Bytes int
	// ReadEvery is the longest time between two reads, also while the store fails.
	ReadEvery time.Duration
	// Lead is how long before its time an occurrence may be marked as begun. The scheduler wakes
	// for that half as early, so that one write marks many.
	Lead time.Duration
	// Delay returns the pause after so many failures before the current one.
	Delay func(failures int) time.Duration
}

// lockedFor is the pause before a change of a locked record is tried again.
const lockedFor = time.Second

// Scheduler delivers the reminders of some slices. It keeps none in memory except those
// under way: it reads the first ones from the store, and again when it has dealt with
// them. An occurrence is marked as begun, delivered, and its outcome stored.
// Make one with [New].
type Scheduler struct {
	cfg Config

	held    map[Key]int // payload sizes of the reminders that are being delivered, or have a change that isn't stored yet
	bytes   int         // their sum
	changes []pending   // not stored yet
	writing int         // how many of them are being stored; 0: no write is under way
	locked  []pending   // not stored, because another transaction has locked their records
	unlock  time.Time   // when these are tried again
	recent  outcomes
	// marks are those that were stored and not read back yet. They stand in if a store rounds times.
	marks map[Key]Change

	reading  bool
	failures int       // of the store, in a row
	resume   time.Time // when the store is tried again after a failure

	look bool      // some reminder may be due that isn't held
	next time.Time // when the next one needs attention, as far as known; zero: none is known
	read time.Time // when the last read began
}

// pending is a change that isn't stored yet.
type pending struct {
	Change
	reminder Key
	// marked is the reminder with the change, if the change is a mark. A mark is out of date if it
	// isn't stored at once.
	marked *Item
}

// New returns a scheduler. Its first event must be a [Tick].
func New(cfg Config) *Scheduler {
	return &Scheduler{cfg: cfg, held: map[Key]int{}, marks: map[Key]Change{}, look: true}
}

// The events of a [Scheduler].
type (
	// Tick says that the time in [Actions.Wake] has come.
	Tick struct{}
	// Changed says that a reminder was set, and when it is due.
	Changed struct{ At time.Time }
	// Read is the result of [Actions.Read], sorted by the times of the next deliveries.
	Read struct{ Items []Item }
	// Written says that [Actions.Write] is done, except for the records in Locked.
	Written struct{ Locked []Key }
	// StoreFailed says that [Actions.Read] or [Actions.Write] has failed, or may have.
	StoreFailed struct{}
	// Delivered says that an entity has confirmed a delivery.
	Delivered struct{ Delivery }
	// Failed says that a delivery wasn't confirmed.
	Failed struct {
		Delivery
		// NotBefore is the earliest time for the next attempt, or zero if only the backoff counts.
		NotBefore time.Time
	}
)

// Actions is what the caller of [Scheduler.Step] must do.
type Actions struct {
	// Read is how many reminders to read: those whose next deliveries come first, due or
	// not. 0 means none. A read may begin during a write. The end of the write must then be
	// reported after the end of the read, which may have seen the records before the write.
	Read int
	// Write has changes to store.
	Write []Change
	// Deliver has deliveries for the entities. Each must end with Delivered or Failed.
	Deliver []Delivery
	// Wake is when a Tick must come, unless a later Step returns another time. Zero means
	// that another event comes first.
	Wake time.Time
}

// Step handles an event.
func (s *Scheduler) Step(now time.Time, event any) (out Actions) {
	s.recent.expire(now)
	switch e := event.(type) {
	case Changed:
		s.expect(e.At.Add(-s.cfg.Lead / 2))
	case Read:
		s.reading, s.failures = false, 0
		s.take(now, e.Items, &out)
	case Written:
		s.written(now, e.Locked, &out)
		s.writing, s.failures = 0, 0
		s.look = true // a reminder may have been set again while it was held
	case StoreFailed:
		if !s.reading {
			s.changes, s.writing = s.withoutMarks(s.changes), 0
		}
		s.reading, s.look = false, true
		s.resume = now.Add(min(s.cfg.Delay(s.failures), s.cfg.ReadEvery))
		s.failures++
	case Delivered:
		s.changes = append(s.changes, pending{Change: e.done(), reminder: e.Reminder})
		s.recent.add(now, e.Delivery, Occurrence{})
	case Failed:
		again := e.again(now.Add(max(s.cfg.Delay(e.Tries), e.NotBefore.Sub(now))))
		s.changes = append(s.changes, pending{Change: again, reminder: e.Reminder})
		s.recent.add(now, e.Delivery, again.Next)
	}
	s.plan(now, &out)
	return out
}

// NeededBy returns when the Tick for the time wake has to come if nobody changes the store without a [Changed]. The zero time
// means never.
func (s *Scheduler) NeededBy(wake time.Time) time.Time {
	if s.busy() || s.look || len(s.held) > 0 || len(s.changes) > 0 {
		return wake
	}
	return s.next
}

// expect notes that a reminder needs attention at a time.
func (s *Scheduler) expect(at time.Time) {
	if s.next.IsZero() || at.Before(s.next) {
		s.next = at
	}
}

func (s *Scheduler) hold(reminder Key, size int) {
	s.held[reminder] = size
	s.bytes += size
}

func (s *Scheduler) release(reminder Key) {
	s.bytes -= s.held[reminder]
	delete(s.held, reminder)
}

// extra is how many locked records don't count against the slots.
func (s *Scheduler) extra() int { return min(len(s.locked), 4*s.cfg.Slots) }

// full reports whether no further reminder can be held. There is another look when a change is stored.
func (s *Scheduler) full() bool {
	return len(s.held) >= s.cfg.Slots+s.extra() || s.bytes >= s.cfg.Bytes
}

// written releases the reminders whose changes are stored, and sets the locked ones aside. Those that
// were marked and are due are delivered without another read, so that a backlog takes one read and one
// write for each batch.
func (s *Scheduler) written(now time.Time, locked []Key, out *Actions) {
	for _, c := range s.changes[:s.writing] {
		s.release(c.reminder)
		switch {
		case slices.Contains(locked, c.Key):
			if len(s.locked) == 0 {
				s.unlock = now.Add(lockedFor)
			}
			s.locked = append(s.locked, c)
			s.hold(c.reminder, 0)
		case c.marked == nil:
		case c.marked.tryAt().After(now) || s.full():
			s.marks[c.Key] = c.Change
			s.expect(c.marked.tryAt())
		default:
			s.deliver(*c.marked, out)
		}
	}
	s.changes = slices.Delete(s.changes, 0, s.writing)
}

// withoutMarks gives up the marks among changes. The next read makes new ones.
func (s *Scheduler) withoutMarks(changes []pending) []pending {
	return slices.DeleteFunc(changes, func(c pending) bool {
		if c.marked != nil {
			s.release(c.reminder)
		}
		return c.marked != nil
	})
}

// take delivers what is due among the reminders that were read, and marks what will be soon.
func (s *Scheduler) take(now time.Time, items []Item, out *Actions) {
	marks := s.marks
	s.marks = map[Key]Change{}
	var soon []Item // not marked
	for _, i := range items {
		begun := i.Err != nil || i.Begun(now)
		if m, ok := marks[i.Key]; ok && !begun && m.Revision == i.Revision && m.Due.Equal(i.Due) {
			s.marks[i.Key], i.Occurrence, begun = m, m.Next, true
		}
		_, held := s.held[i.Reminder]
		missed, outdated := s.recent.missedBy(i)
		switch {
		case held:
		case outdated:
			s.change(i, missed, nil)
		case begun && i.tryAt().After(now):
			s.expect(i.tryAt())
		case begun:
			if !s.full() {
				s.deliver(i, out)
			}
		case i.Unchecked || i.tryAt().After(now.Add(s.cfg.Lead)):
			s.expect(i.tryAt().Add(-s.cfg.Lead / 2))
		case i.Predecessor.IsZero():
			soon = append(soon, i)
		case !i.At.After(i.Predecessor): // or else the predecessor is in this or an earlier read
			s.change(i, i.postpone(), nil)
		}
	}
	if len(soon) == 0 {
		return
	}
	if first := soon[0].tryAt().Add(-s.cfg.Lead / 2); first.After(now) {
		s.expect(first)
		return
	}
	for _, i := range soon {
		mark := i.begin(now)
		i.Occurrence = mark.Next
		s.change(i, mark, &i)
	}
}

func (s *Scheduler) deliver(i Item, out *Actions) {
	s.hold(i.Reminder, i.Size)
	out.Deliver = append(out.Deliver, newDelivery(i))
}

// change holds a reminder until a change is stored, if there is room.
func (s *Scheduler) change(i Item, c Change, marked *Item) {
	if _, held := s.held[i.Reminder]; !held && !s.full() {
		s.hold(i.Reminder, 0)
		s.changes = append(s.changes, pending{c, i.Reminder, marked})
	}
}

func (s *Scheduler) busy() bool { return s.reading || s.writing > 0 }

// plan begins the next work of the store. There is only one write at a time, so that outcomes that
// come in meanwhile are stored together.
func (s *Scheduler) plan(now time.Time, out *Actions) {
	if !s.busy() && len(s.locked) > 0 && !now.Before(s.unlock) {
		s.changes, s.locked, s.look = append(s.changes, s.withoutMarks(s.locked)...), nil, true
	}
	due := !s.next.IsZero() && !s.next.After(now)
	s.look = s.look || due || now.Sub(s.read) >= s.cfg.ReadEvery
	switch {
	case s.busy():
	case now.Before(s.resume):
		out.Wake = s.resume
	case len(s.changes) > 0:
		s.writing = len(s.changes)
		for _, c := range s.changes {
			out.Write = append(out.Write, c.Change)
		}
	case !s.look:
		out.Wake = s.read.Add(s.cfg.ReadEvery)
		if !s.next.IsZero() && s.next.Before(out.Wake) {
			out.Wake = s.next
		}
	case !s.full():
		s.beginRead(now, out)
	}
	// A reminder that comes due doesn't wait for a write, which takes much longer than a read.
	if s.writing > 0 && !s.reading && s.failures == 0 && !s.full() {
		if due {
			s.beginRead(now, out)
		} else {
			out.Wake = s.next
		}
	}
	if !s.busy() && len(s.locked) > 0 && (out.Wake.IsZero() || s.unlock.Before(out.Wake)) {
		out.Wake = s.unlock
	}
}

func (s *Scheduler) beginRead(now time.Time, out *Actions) {
	s.reading, s.look, s.next, s.read = true, false, time.Time{}, now
	out.Read = s.cfg.Slots + s.extra()
}
