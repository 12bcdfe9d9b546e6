package handle

import "context"

// Gathering is the part of a [Turn] that lets several messages await one piece of work.
type Gathering interface {
	// HasBacklog reports whether a message waits in the mailbox.
	HasBacklog() bool
	// CanGather reports whether the actor's mailbox allows Gather.
	CanGather() bool
	// Gather makes the runtime pass further messages to the actor although it awaits. That begins
	// when the current handler has returned, and covers only messages that are already waiting.
	Gather(g Gatherer)
}

// Gatherer chooses the messages that an actor receives although it awaits. Its methods run on the
// actor's turn, and their parameter turn is the actor's *actor.Context.
//
// A gathering ends at the first message that it doesn't take, at a message of the runtime, such as a
// timer's tick, at a signal, or when the mailbox is empty.
type Gatherer interface {
	// IsOpen reports whether the actor wants another message.
	IsOpen() bool
	// Takes reports whether the actor wants msg now. Otherwise msg remains the next message.
	Takes(msg any) bool
	// Awaits returns how many calls of actor.AwaitCall belong to the gathering.
	Awaits() int
	// FailLater is called if a handler fails with err. The gatherer must close, and fail the actor
	// with err once the earlier messages are finished.
	FailLater(turn context.Context, err error)
	// End is called once, without a current message, and starts the work that the messages await. It
	// isn't called if the incarnation ends first.
	End(turn context.Context)
}
