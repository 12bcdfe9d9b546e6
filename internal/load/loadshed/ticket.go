package loadshed

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Place identifies where an unanswered ask is waiting.
type Place uint8

// The places in which an ask can wait.
const (
	InHandler  Place = iota // the ask's handler is running, or the actor awaits a result
	InJournal               // the events that the ask caused are being stored
	InRecovery              // the entity that receives the ask is starting
	InWork                  // the ask waits for work that was started with actor.Go
	InActor                 // the actor has kept the ask, to answer later
	InMailbox
	AtLimit // the declared class of the ask has reached its fixed limit
	places
)

// String returns the name of the place in metrics.
func (p Place) String() string {
	return [places]string{"handler", "journal", "recovery", "go", "actor", "mailbox", "limit"}[p]
}

func (p Place) isStore() bool { return p == InJournal || p == InRecovery }

// Slot links an ask to the [Gate] that is measuring it. Each ask contains a Slot, through which the
// runtime reports the ask's progress and answer. The zero value is linked to no gate. A Slot is
// safe for concurrent use.
type Slot struct{ ticket atomic.Pointer[ticket] }

// ticket is a gate's record of one unanswered ask. Tickets are reused. Gate.mu guards all fields
// except gate, which never changes.
type ticket struct {
	gate *Gate

	slot           *Slot
	class          *class
	link           concurrent.Element[*ticket] // position in class.open
	began, expires time.Time
	place          Place
	// slow is set once the ask has been counted as slow, because it stayed unanswered for
	// [class.quickLimit].
	slow    bool
	delayed bool // the ask spent a sixth of its timeout or more in a mailbox
	// withinLimit is set if load shedding was limiting asks when this ask arrived, and the ask
	// fitted within the limit.
	withinLimit bool
	prediction  prediction
	features    features
}

// IsObserved reports whether load shedding is tracking the ask, that is, whether a [Gate] is
// waiting to record its answer.
func (s *Slot) IsObserved() bool { return s.ticket.Load() != nil }

// with calls f with the ticket, the record by which a [Gate] tracks this slot's ask, while holding
// that gate's lock. It does nothing if the ask isn't tracked.
func (s *Slot) with(f func(*ticket)) {
	t := s.ticket.Load()
	if t == nil {
		return
	}
	t.gate.mu.Lock()
	defer t.gate.mu.Unlock()
	// The ticket may have been freed and reused for another ask before the lock was acquired.
	if t.slot == s {
		f(t)
	}
}

// Move records for load shedding that the ask has moved from one waiting place to another, for
// example from its handler to the journal. It does nothing unless the ask's recorded place equals
// the first argument.
func (s *Slot) Move(from, to Place) {
	s.with(func(t *ticket) {
		if t.place == from {
			t.class.places[from]--
			t.class.places[to]++
			t.place = to
		}
	})
}

// Answer records that the ask has been answered. Call it even if the deadline has passed. failed
// indicates that the answer is an error.
func (s *Slot) Answer(now time.Time, failed bool) {
	s.with(func(t *ticket) { t.class.answer(now, t, failed) })
}

// tickets is a doubly linked list of unanswered asks, ordered by start time.
type tickets struct {
	list  concurrent.List[*ticket]
	young *concurrent.Element[*ticket] // oldest ask that hasn't been marked as slow yet
	n     int
}

func (l *tickets) push(t *ticket) {
	concurrent.PushBack(&l.list, &t.link)
	if l.young == nil {
		l.young = &t.link
	}
	l.n++
}

func (l *tickets) remove(t *ticket) {
	if l.young == &t.link {
		l.young = t.link.Next
	}
	concurrent.Remove(&l.list, &t.link)
	l.n--
}

// oldest returns the ask that has been open longest, or nil if there is none.
func (l *tickets) oldest() *ticket {
	if l.list.Front == nil {
		return nil
	}
	return l.list.Front.Value
}

// age returns how long the oldest ask has been open, or 0 if there is none.
func (l *tickets) age(now time.Time) time.Duration {
	if l.n == 0 {
		return 0
	}
	return now.Sub(l.oldest().began)
}
