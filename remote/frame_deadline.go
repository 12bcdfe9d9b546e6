package remote

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// incompleteChecks is how many consecutive checks must find the same frame incomplete before its
// connection is closed. One check isn't enough: after a pause of this process, the first check runs
// before the data that arrived during the pause is read.
const incompleteChecks = 3

// errFrameLate is the reason for closing a connection on which a frame wasn't completed within
// Config.FrameTimeout.
var errFrameLate = errors.New("a frame was begun and not completed in time")

// frameDeadline detects incoming frames that take too long from their first byte to their last. It
// costs at most one atomic store per read, and an occasional timer.
type frameDeadline struct {
	frame atomic.Uint64 // ordinal of the partly received frame; 0 if there is none
	armed atomic.Bool   // set while a check of the deadline is scheduled
	over  atomic.Bool
	timer atomic.Pointer[actor.Timer]
}

// note records, after a read, the ordinal of the frame that is partly received, or 0 if there is
// none. If the same frame stays incomplete for longer than the duration within, the callback late
// is called.
func (d *frameDeadline) note(clock actor.Clock, frame uint64, within time.Duration, late func()) {
	if d.frame.Load() != frame {
		d.frame.Store(frame)
	}
	if frame != 0 && !d.armed.Load() && d.armed.CompareAndSwap(false, true) {
		d.checkLater(clock, within, late, frame, incompleteChecks)
	}
}

func (d *frameDeadline) checkLater(clock actor.Clock, within time.Duration, late func(), frame uint64, times int) {
	t := clock.AfterFunc(within/(incompleteChecks-1), func() { d.check(clock, within, late, frame, times-1) })
	d.timer.Store(&t)
	if d.over.Load() {
		t.Stop()
	}
}

func (d *frameDeadline) check(clock actor.Clock, within time.Duration, late func(), frame uint64, times int) {
	now := d.frame.Load()
	switch {
	case d.over.Load():
	case now == 0:
		d.armed.Store(false)
		// A concurrent note may have stored a frame and scheduled no check, because armed was still
		// set.
		if next := d.frame.Load(); next != 0 && d.armed.CompareAndSwap(false, true) {
			d.checkLater(clock, within, late, next, incompleteChecks)
		}
	case now != frame:
		d.checkLater(clock, within, late, now, incompleteChecks)
	case times <= 0:
		late()
	default:
		d.checkLater(clock, within, late, frame, times)
	}
}

func (d *frameDeadline) end() {
	d.over.Store(true)
	if t := d.timer.Load(); t != nil {
		(*t).Stop()
	}
}
