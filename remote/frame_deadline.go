package remote

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// incompleteChecks is how many checks in a row have to find the same frame incomplete.
// One isn't enough: after this process was frozen, the first check runs before the data
// that has arrived meanwhile is read.
const incompleteChecks = 3

// errFrameLate ends a connection on which only part of a frame has arrived in time.
var errFrameLate = errors.New("a frame was begun and not completed in time")

// frameDeadline ends connections whose frames take too long from the first byte to the
// last. It costs one store for each piece of data, and an occasional timer.
type frameDeadline struct {
	frame atomic.Uint64 // number of the incomplete frame; 0: none
	armed atomic.Bool   // a check is scheduled
	over  atomic.Bool
	timer atomic.Pointer[actor.Timer]
}

// note says which frame is incomplete after a piece of data, 0 for none. If one stays
// incomplete for longer than within, late is called.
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
