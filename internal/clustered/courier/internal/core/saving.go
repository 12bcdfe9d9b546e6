package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

const (
	// maxListings limits the listings of one [Save].
	maxListings = 1000
	// maxQuietReads is how many reads without a message make a save due. A save is an event itself, and so causes such a read.
	maxQuietReads = 60
)

// saver has what the next [Save] stores.
type saver struct {
	saved    Save
	current  *Save            // in flight
	listings []outbox.Listing // unsaved, in order
	passed   bool             // the offset may have passed a message, or was set back
	reads    int              // that have advanced since the last save
	lastAt   time.Time
	cause    error // of the last failure
}

func (s *saver) noteRead(from, to outbox.Offset) {
	if to.After(from) {
		s.reads++
	}
	if from.After(to) {
		s.passed = true
	}
}

// done returns the offset up to which all messages are decided or parked.
func (c *Core) done() outbox.Offset {
	if e := c.window.oldest(); e != nil {
		return e.before
	}
	return c.reached
}

func (c *Core) wantsSave() bool {
	s := &c.saver
	return len(s.listings) > 0 || c.paused != s.saved.Paused || (s.passed || s.reads >= maxQuietReads) && c.done() != s.saved.Done
}

// Unsaved returns what a courier that stops should save, if anything. The result has no listings, because a successor that looks at an
// empty lane loses nothing.
func (c *Core) Unsaved() (Save, bool) {
	return Save{Done: c.done(), Paused: c.paused}, c.saver.current == nil && c.wantsSave()
}

func (c *Core) saveIfDue(now time.Time) {
	s := &c.saver
	if s.current != nil || !c.wantsSave() {
		return
	}
	isUrgent := s.cause == nil && (len(s.listings) > 0 || c.paused != s.saved.Paused)
	if !isUrgent && now.Before(s.lastAt.Add(c.limits.SaveEvery)) {
		return
	}
	s.current = &Save{Listings: slices.Clone(s.listings[:min(len(s.listings), maxListings)]), Done: c.done(), Paused: c.paused}
	s.passed, s.reads, s.lastAt = false, 0, now
	c.effects = append(c.effects, *s.current)
}

// saved ends a save. After a failure, the next save repeats the listings.
func (c *Core) saved(err error) {
	s := &c.saver
	save := *s.current
	s.current, s.cause = nil, err
	if err != nil {
		s.passed = true
		return
	}
	s.saved, s.listings = Save{Done: save.Done, Paused: save.Paused}, s.listings[len(save.Listings):]
	for _, l := range save.Listings {
		if l.Listed {
			c.enlisted(c.lanes[l.Receiver])
		}
	}
}
