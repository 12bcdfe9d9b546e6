package forward

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Message is the constraint for the elements of a [Queue].
type Message interface {
	// Parts returns the user's message and its sender.
	Parts() (msg any, from actor.PID)
}

// Target is the function to which a [Queue] forwards its messages. Under backpressure, it returns a
// latch that opens when there is free capacity. If the destination is unknown, it returns
// [ErrHold]. Any other result means that it has accepted or dropped m.
//
// queued is true if m has waited in the queue, so that its sender's call has already returned. The
// target must then send m as a sender that may block, so that backpressure yields a latch instead
// of dropping m.
type Target[T Message] func(m T, queued bool) (retry *actor.Latch, err error)

// ErrHold is returned by a [Target] that doesn't know where to send a message. The queue keeps the
// message, and stops forwarding until the next [Queue.Open].
var ErrHold = errors.New("the way of the message is unknown")

// StallAfter is the usual time after which blocked senders give up on a full queue that makes no
// progress.
const StallAfter = 3 * time.Second

// Config holds the settings of a [Queue]. System and Drop are required.
type Config[T Message] struct {
	// System is the actor system that provides the clock and the memory budget.
	System *actor.System
	// Drop reports m as a dead letter, and returns the error for its sender.
	Drop func(m T, reason actor.DropReason) error

	// Max is the maximum number of queued messages. Asks have an additional reserve of Max/4, so
	// that tells can't crowd them out.
	Max int
	// Evict makes a full queue drop its oldest message instead of the new message.
	Evict bool
	// Accepted specifies that the node has already accepted the queue's messages. They count
	// towards the memory budget, but are never refused for exceeding it.
	Accepted bool
	// Capacity enforces limits that this queue shares with other queues. If it is set, Max, Evict and
	// Accepted are ignored.
	Capacity Capacity[T]

	// BlockThreshold is the queue length from which senders that may block have to wait, even
	// though the queue isn't full. 0 disables the threshold.
	BlockThreshold int
	// Stall limits how long senders block on a queue that is holding its messages instead of
	// forwarding them. If it is nil, senders don't block on such a queue.
	Stall *Stall

	// Resume is called from a timer when an interrupted flush can continue. It must cause a call of
	// Flush, Open or Hold. The default calls Flush. Set Resume if the target must run under a lock
	// of the queue's owner, or in the owner's turn.
	Resume func()
	// Gauges receives the queue's statistics. Several queues may share it, and it may be nil.
	Gauges *Gauges
}

// Capacity enforces a size limit that several queues share. A queue holds its lock while it calls
// the methods.
type Capacity[T Message] interface {
	// Reserve reserves capacity for m in a queue that already holds length messages. If there is
	// none, it returns false and the reason for dropping m.
	Reserve(m *T, length int) (reason actor.DropReason, fits bool)
	// Release frees the capacity that was reserved for m, when m leaves the queue.
	Release(m *T)
	// Emptied is called when the queue has become empty.
	Emptied()
}

// Gauges holds the combined statistics of one or more queues.
type Gauges struct {
	// Queued is the number of waiting messages.
	Queued atomic.Int64
	// Paced is the number of queues that are waiting for free capacity on a connection.
	Paced atomic.Int64
	// Moved is a progress counter that grows with each forwarded message. The owner of the queues
	// may also increment it for other kinds of progress.
	Moved atomic.Uint64
}

// Stall returns the usual value for Config.Stall: blocked senders give up when g.Moved hasn't
// changed for [StallAfter].
func (g *Gauges) Stall(sys *actor.System) *Stall {
	return NewStall(sys.Clock(), StallAfter, g.Moved.Load)
}
