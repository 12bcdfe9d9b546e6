package forward

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Stall is a timeout shared by queues that would all be blocked by the same cause, such as the
// buffers of all shards and entities of a type. Once a sender has timed out on one of the queues,
// no sender waits for any of them until there is progress. The exception is a queue that was empty
// at that time: it isn't known to be stuck, so senders still wait for it.
//
// A Stall is safe for concurrent use. With a nil Stall, no sender waits.
type Stall struct {
	idle     StallTimer
	progress func() uint64
	// at is 1 plus the value that the queues' progress counter had when a blocked sender last timed
	// out, or 0 if no timeout is recorded. It shows whether the queues have moved since.
	at     atomic.Uint64
	stalls atomic.Uint32 // number of waits that have timed out
}

// StallMark is the number of timeouts that a [Stall] had seen when a queue became non-empty. It
// shows whether the queue began to fill before or after the latest timeout.
type StallMark uint8

// NewStall returns a Stall that ends a wait once progress has returned the same value for the timeout.
func NewStall(clock actor.Clock, timeout time.Duration, progress func() uint64) *Stall {
	return &Stall{idle: AfterIdle(clock, timeout, progress), progress: progress}
}

// Mark returns the value that a queue must save when it becomes non-empty, and later pass to
// [Stall.Timeout].
func (s *Stall) Mark() StallMark {
	if s == nil {
		return 0
	}
	return StallMark(s.stalls.Load())
}

// Timeout returns the timeout to pass to [Waiters.Wait]. since is the [StallMark] that the queue
// saved when it became non-empty. Timeout returns nil, so that the sender doesn't wait, if a wait
// has timed out after that moment and there has been no progress since.
func (s *Stall) Timeout(since StallMark) StallTimer {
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

// Reset clears the stalled state, so that senders wait again. Call it when one of the queues has
// forwarded a message. It doesn't extend waits that are in progress.
func (s *Stall) Reset() {
	if s != nil && s.at.Load() != 0 {
		s.at.Store(0)
	}
}
