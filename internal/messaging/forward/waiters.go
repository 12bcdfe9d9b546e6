package forward

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// Waiters tracks the senders that are blocked on one full queue. It must be guarded by the queue's
// lock. The zero value is ready to use.
type Waiters struct {
	gate    *actor.Latch
	timer   actor.Timer
	stalled bool
}

// Wait returns a latch that opens when the sender should try again. It returns nil if the sender
// should give up: the queue has stalled, or timeout is nil. The caller holds mu, the lock of the
// queue.
func (w *Waiters) Wait(mu *sync.Mutex, timeout StallTimer) *actor.Latch {
	if w.stalled || timeout == nil {
		return nil
	}
	if w.gate == nil {
		gate := &actor.Latch{}
		w.gate = gate
		w.timer = timeout(func() {
			mu.Lock()
			// Release may have ended this wait just as the timer fired; the queue hasn't stalled
			// then.
			if w.gate == gate {
				w.gate, w.timer, w.stalled = nil, nil, true
			}
			mu.Unlock()
			gate.Open()
		})
	}
	return w.gate
}

// HaveGivenUp reports whether a wait has timed out, and the queue has had no free capacity since.
func (w *Waiters) HaveGivenUp() bool { return w.stalled }

// Release records that the queue has free capacity. It returns the latch of the blocked senders, or
// nil if there are none. The caller must pass it to [OpenLatches] after releasing the queue's lock.
func (w *Waiters) Release() *actor.Latch {
	gate := w.gate
	if gate != nil {
		w.timer.Stop()
	}
	*w = Waiters{}
	return gate
}

// OpenLatches opens the latches that aren't nil.
func OpenLatches(latches ...*actor.Latch) {
	for _, l := range latches {
		if l != nil {
			l.Open()
		}
	}
}
