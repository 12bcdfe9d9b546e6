package loadshed

import (
	"sync/atomic"
	"time"
)

// Place says where work waits.
type Place uint8

// The places of an ask.
const (
	InHandler  Place = iota // its handler hasn't returned, or the actor awaits a result
	InJournal               // its events are being stored
	InRecovery              // its entity is starting
	InWork                  // work that the handler has started with actor.Go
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

// Slot is the part of an ask that holds its ticket while a gate observes the ask. The zero value is empty, and a Slot is safe
// for concurrent use.
type Slot struct{ ticket atomic.Pointer[ticket] }

// ticket is an open ask. Its gate reuses it, and guards all fields but gate with its lock.
type ticket struct {
	gate *Gate

	slot           *Slot
	class          *class
	older, newer   *ticket
	began, expires time.Time
	place          Place
	slow           bool // the class has counted the ask as slow
	delayed        bool // it had waited long in a mailbox
	withinLimit    bool // a limit has admitted the ask
	prediction     prediction
	features       features
}

// IsObserved reports whether a gate waits for the answer of the ask.
func (s *Slot) IsObserved() bool { return s.ticket.Load() != nil }

// with calls f with the ticket of the slot, if there is one, under the lock of its gate.
func (s *Slot) with(f func(*ticket)) {
	t := s.ticket.Load()
	if t == nil {
		return
	}
	t.gate.mu.Lock()
	defer t.gate.mu.Unlock()
	if t.slot == s {
		f(t)
	}
}

// Move records that the ask now waits in another place, if it has waited in the place from.
func (s *Slot) Move(from, to Place) {
	s.with(func(t *ticket) {
		if t.place == from {
			t.class.places[from]--
			t.class.places[to]++
			t.place = to
		}
	})
}

// Answer records the answer of the ask, also if it is late. failed says that the answer is an error.
func (s *Slot) Answer(now time.Time, failed bool) {
	s.with(func(t *ticket) { t.class.answer(now, t, failed) })
}

// tickets is a list of open asks in the order of their starts.
type tickets struct {
	oldest, newest *ticket
	young          *ticket // the oldest that hasn't been counted as slow
	n              int
}

func (l *tickets) push(t *ticket) {
	t.older, t.newer = l.newest, nil
	if l.newest == nil {
		l.oldest = t
	} else {
		l.newest.newer = t
	}
	if l.young == nil {
		l.young = t
	}
	l.newest = t
	l.n++
}

func (l *tickets) remove(t *ticket) {
	if l.young == t {
		l.young = t.newer
	}
	if t.older == nil {
		l.oldest = t.newer
	} else {
		t.older.newer = t.newer
	}
	if t.newer == nil {
		l.newest = t.older
	} else {
		t.newer.older = t.older
	}
	l.n--
}

// age returns how long the oldest ask has been open, or 0 if there is none.
func (l *tickets) age(now time.Time) time.Duration {
	if l.oldest == nil {
		return 0
	}
	return now.Sub(l.oldest.began)
}
