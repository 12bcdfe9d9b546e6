package backpressure

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Stall is the timeout of queues that wait for a common cause, such as the buffers of all shards and entities of a type.
// When a sender has waited in vain for one of the queues, no sender waits for any of them until there is progress.
// A Stall is safe for concurrent use. A nil Stall makes no sender wait.
type Stall struct {
	idle     After
	progress func() uint64
	at       atomic.Uint64 // 1 + the progress at which a wait has ended in vain; 0: none has
}

// NewStall returns a Stall that ends a wait once progress has returned the same value for the timeout.
func NewStall(clock actor.Clock, timeout time.Duration, progress func() uint64) *Stall {
	return &Stall{idle: Idle(clock, timeout, progress), progress: progress}
}

// Timeout returns the argument for [Waiters.Wait].
func (s *Stall) Timeout() After {
	if s == nil || s.at.Load() == s.progress()+1 {
		return nil
	}
	return func(f func()) actor.Timer {
		return s.idle(func() {
			s.at.Store(s.progress() + 1)
			f()
		})
	}
}

// Reset makes senders wait again, because one of the queues has passed messages on. It prolongs no current wait.
func (s *Stall) Reset() {
	if s != nil && s.at.Load() != 0 {
		s.at.Store(0)
	}
}
