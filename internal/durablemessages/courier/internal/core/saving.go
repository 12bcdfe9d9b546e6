package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

const (
	// maxListings limits how many changes to the list of receivers with parked messages one [Save]
	// stores.
	maxListings = 1000
	// maxQuietReads is the number of reads without any message after which the offset is saved
	// anyway. Saving after every such read would never stop, because each save is itself a journal
	// event and causes another read.
	maxQuietReads = 60
)

// saver tracks the unsaved progress, in order to decide when the next [Save] is due and what it
// contains.
type saver struct {
	saved   Save
	current *Save // the save in progress, or nil
	// listings holds the unsaved changes to the list of receivers with parked messages, in order.
	listings []outbox.Listing
	// passed is set if the offset should be saved soon, because it may have moved past a message or
	// was rewound.
	passed bool
	reads  int // reads that have advanced the offset since the last save
	lastAt time.Time
	cause  error // error of the latest save; nil if it succeeded
	// triedPaused is the value of Paused in the latest finished save, even if that save failed.
	triedPaused bool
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
	return len(s.listings) > 0 || c.paused != s.saved.Paused || c.paused != s.triedPaused ||
		(s.passed || s.reads >= maxQuietReads) && c.done() != s.saved.Done
}

// IsSavingPause reports whether a pause or a resume still waits to be saved. It is false once one
// attempt to save it has failed, so that an operator can pause a courier whose journal is down.
func (c *Core) IsSavingPause() bool {
	s := &c.saver
	return c.paused != s.triedPaused || s.current != nil && c.paused != s.current.Paused
}

// Unsaved returns the progress that a stopping courier should save. The boolean is false if no save
// is needed, or one is already in progress.
//
// The courier also stores a list of the receivers that have parked messages, but the result omits
// pending changes to that list. That is harmless: at worst, the next courier looks for a receiver's
// parked messages and finds none.
func (c *Core) Unsaved() (Save, bool) {
	return Save{Done: c.done(), Paused: c.paused}, c.saver.current == nil && c.wantsSave()
}

func (c *Core) saveIfDue(now time.Time) {
	s := &c.saver
	if s.current != nil || !c.wantsSave() {
		return
	}
	isUrgent := c.paused != s.triedPaused || s.cause == nil && len(s.listings) > 0
	if !isUrgent && now.Before(s.lastAt.Add(c.limits.SaveEvery)) {
		return
	}
	s.current = &Save{Listings: slices.Clone(s.listings[:min(len(s.listings), maxListings)]), Done: c.done(), Paused: c.paused}
	s.passed, s.reads, s.lastAt = false, 0, now
	c.effects = append(c.effects, *s.current)
}

// saved handles the result of a [Save]. If the save failed, its changes stay pending for the next
// one.
func (c *Core) saved(err error) {
	s := &c.saver
	save := *s.current
	s.current, s.cause, s.triedPaused = nil, err, save.Paused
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
