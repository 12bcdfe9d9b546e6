package backpressure

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Stall is the timeout of queues that wait for a common cause, such as the buffers of all shards and entities of a type.
// When a sender has waited in vain for one of the queues, no sender waits for any of them until there is progress.
// A queue that gets its first message later has shown nothing yet, so senders wait for that queue too.
// A Stall is safe for concurrent use. A nil Stall makes no sender wait.
type Stall struct {
	idle     After
	progress func() uint64
	at       atomic.Uint64 // 1 + the progress at which a wait has ended in vain; 0: none has
	stalls   atomic.Uint32 // counts those waits
}

// Mark tells the queues that began to fill before a stall from those that began later.
type Mark uint8

// NewStall returns a Stall that ends a wait once progress has returned the same value for the timeout.
func NewStall(clock actor.Clock, timeout time.Duration, progress func() uint64) *Stall {
	return &Stall{idle: Idle(clock, timeout, progress), progress: progress}
}

// Mark returns the mark for a queue that gets its first message now.
func (s *Stall) Mark() Mark {
	if s == nil {
		return 0
	}
	return Mark(s.stalls.Load())
}

// Timeout returns the argument for [Waiters.Wait], for the queue with a mark.
func (s *Stall) Timeout(since Mark) After {
	if s == nil || since != s.Mark() && s.at.Load() == s.progress()+1 {
		return nil
	}
	return func(f func()) actor.Timer {
		return s.idle(func() {
			s.at.Store(s.progress() + 1)
			s.stalls.Add(1)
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
