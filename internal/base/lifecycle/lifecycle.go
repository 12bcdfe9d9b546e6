package lifecycle

import (
	"sync/atomic"
	"time"
)

// Drain is a PoisonPill that also waits for the work that earlier messages have caused: functions of
// actor.Go and actor.AskThen, their results, and the stash. The actor handles further messages
// meanwhile, so stop sending to it first. Drain doesn't travel to other nodes.
//
// Background work isn't waited for: what PreStart has started, and what timers and watches start
// after Drain has arrived.
type Drain struct {
	// Within is how long the actor may go on once Drain has reached the head of its mailbox. With
	// 0 there is no limit, and the sender has to stop the actor if it takes too long.
	Within time.Duration
	// StashWithin is how long a stash alone keeps the actor running, for a [Host] that passes
	// the stash on. 0 means as long as Within.
	StashWithin time.Duration
	// Cancelled takes the Drain back when it is set, unless the actor has begun to stop. It may be nil,
	// and must be nil if Within is set.
	Cancelled *atomic.Bool
	// Marker leaves it to the [Host] when the actor stops. Such a Drain has no time limits, and doesn't come
	// again by itself.
	Marker bool
}

// IsCancelled reports whether the Drain was taken back.
func (d Drain) IsCancelled() bool { return d.Cancelled != nil && d.Cancelled.Load() }

// End describes the end of an actor.
type End[P any] struct {
	// Failure is the failure for which the actor was stopped, or nil.
	Failure error
	// Handled says that the actor has taken a message from its mailbox.
	Handled bool
	// Done says that the actor has called [Hosted.MarkDone], and has handled no message of another
	// actor since. Ticks, and messages of its children and of itself, don't count.
	Done bool
	// Messages are the stash and then the mailbox, without what was sent to the actor's adapters. Only the host of entities
	// gets what it has sent to itself. Those that TakeUnhandled doesn't take become dead letters.
	Messages []Message[P]
}

// Message is a message that an actor hasn't handled.
type Message[P any] struct {
	Msg     any // with its trace
	From    P
	Stashed bool
	Own     bool // the actor has sent it to itself; From is zero
	Taken   bool // set by TakeUnhandled
}

// HandedToHost is what observers see an actor handle, after its end, in place of a message that it has passed on.
type HandedToHost struct{}
