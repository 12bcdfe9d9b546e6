package backpressure

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// Waiters are the senders that wait for room in one full queue. The lock of the queue guards the value. The zero
// value is ready to use.
type Waiters struct {
	gate    *actor.Latch
	timer   actor.Timer
	stalled bool
}

// Wait returns a latch that opens when the sender should try again. It returns nil if the sender should give up:
// the queue has stalled, or timeout is nil. The caller holds mu, the lock of the queue.
func (w *Waiters) Wait(mu *sync.Mutex, timeout After) *actor.Latch {
	if w.stalled || timeout == nil {
		return nil
	}
	if w.gate == nil {
		gate := &actor.Latch{}
		w.gate = gate
		w.timer = timeout(func() {
			mu.Lock()
			if w.gate == gate {
				w.gate, w.timer, w.stalled = nil, nil, true
			}
			mu.Unlock()
			gate.Open()
		})
	}
	return w.gate
}

// HaveGivenUp reports whether a wait has ended in vain, and there has been no room since.
func (w *Waiters) HaveGivenUp() bool { return w.stalled }

// Release records that there is room. It returns the latch to pass to [Open] after the caller has released the
// lock; nil if no sender waits.
func (w *Waiters) Release() *actor.Latch {
	gate := w.gate
	if gate != nil {
		w.timer.Stop()
	}
	*w = Waiters{}
	return gate
}

// Open opens the latches that aren't nil.
func Open(latches ...*actor.Latch) {
	for _, l := range latches {
		if l != nil {
			l.Open()
		}
	}
}
