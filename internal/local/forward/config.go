package forward

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// Message is what waits in a [Queue].
type Message interface {
	// Parts returns the user's message and its sender.
	Parts() (msg any, from actor.PID)
}

// Target takes the messages of a forwarding queue. If the way is full, the target returns a latch that opens when there
// is room. If the way is unknown, the target returns [ErrHold]. Otherwise the target has accepted or dropped the message.
//
// queued says that the message has waited, and its sender has gone. The target has to send it as a patient sender would.
type Target[T Message] func(m T, queued bool) (retry *actor.Latch, err error)

// ErrHold is the result of a [Target] that makes the queue keep the message, and hold until the next [Queue.Open].
var ErrHold = errors.New("the way of the message is unknown")

// StallAfter is how long patient senders usually wait for a full queue in which nothing moves.
const StallAfter = 3 * time.Second

// Config is what a component supplies. System and Drop are required.
type Config[T Message] struct {
	System *actor.System
	// Drop makes a message a dead letter, and returns the error for its sender.
	Drop func(m T, reason actor.DropReason) error

	// Max is how many messages may wait. Asks may exceed Max until they amount to a quarter of Max.
	Max int
	// Evict makes a full queue drop its oldest message instead of the new message.
	Evict bool
	// Admitted says that the node has admitted the messages before. Their bytes are counted, but never refused.
	Admitted bool
	// Room replaces the three fields above, for a queue that shares its bounds with other queues.
	Room Room[T]

	// BlockThreshold is the length from which patient senders wait although there is room. 0 means no such length.
	BlockThreshold int
	// Stall ends the wait of patient senders for a holding queue. With nil they don't wait for a holding queue.
	Stall *backpressure.Stall

	// Resume is called on a timer when a forwarding queue can continue. It has to lead to Flush, Open or Hold. The
	// default calls Flush. An owner sets Resume if its target must run under the owner's lock, or on its turn.
	Resume func()
	// Gauges may be shared by the queues of a component, or nil.
	Gauges *Gauges
}

// Room limits the messages of several queues together. A queue calls the methods under its lock.
type Room[T Message] interface {
	// Reserve makes room for m behind so many messages, or returns why there is no room.
	Reserve(m *T, length int) (reason actor.DropReason, fits bool)
	// Release frees the room of a message that no longer waits.
	Release(m *T)
	// Emptied says that the queue has no messages any more.
	Emptied()
}

// Gauges describe one or more queues.
type Gauges struct {
	// Queued is the number of waiting messages.
	Queued atomic.Int64
	// Paced is the number of queues that wait for room on a connection.
	Paced atomic.Int64
	// Moved changes whenever messages make progress. An owner may add its own signs of progress.
	Moved atomic.Uint64
}

// Stall returns the usual Config.Stall: senders wait until nothing has moved for [StallAfter].
func (g *Gauges) Stall(sys *actor.System) *backpressure.Stall {
	return backpressure.NewStall(sys.Clock(), StallAfter, g.Moved.Load)
}
