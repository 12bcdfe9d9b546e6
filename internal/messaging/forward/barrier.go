package forward

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// barrier holds a latch that opens when all entries with sequence numbers up to last have left the
// queue.
type barrier struct {
	last   uint64
	passed *actor.Latch
}

// Barrier returns a latch that opens when all messages that wait now have left the queue. Later
// messages don't delay the latch. Follow it with [AfterReceipt] to learn that the messages have
// reached another node.
func (q *Queue[T]) Barrier() *actor.Latch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.barriers); n > 0 && q.barriers[n-1].last == q.arrivals {
		return q.barriers[n-1].passed
	}
	passed := &actor.Latch{}
	if len(q.entries) == 0 {
		passed.Open()
	} else {
		q.barriers = append(q.barriers, barrier{q.arrivals, passed})
	}
	return passed
}

// passBarriers completes the calls of [Queue.Barrier] for which all messages that were waiting at
// the time of the call have left the queue. It adds their latches to after, to be opened once the
// lock is released.
func (q *Queue[T]) passBarriers(after *effects[T]) {
	for len(q.barriers) > 0 && (len(q.entries) == 0 || q.entries[0].number > q.barriers[0].last) {
		after.latches = append(after.latches, q.barriers[0].passed)
		q.barriers = q.barriers[1:]
	}
}

// AfterReceipt calls f when all messages sent so far to the node of the actor to have arrived there
// or are lost. f is called from a timer, so it may safely send messages.
func AfterReceipt(sys *actor.System, to actor.PID, f func()) {
	access.Direct.Receipt(to).Notify(func() { sys.Clock().AfterFunc(0, f) })
}
