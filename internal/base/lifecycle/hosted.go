package lifecycle

import "time"

// Hosted shows a host what one of its actors is doing. The methods belong to the turn of that actor. P is actor.PID.
type Hosted[P any] interface {
	Activity() Activity
	// Room returns nil unless the mailbox has actor.BlockSender.
	Room() Room
	// MarkDone says that the actor has nothing left to do; see [End.Done].
	MarkDone()
	// OwesAnswer reports whether an asker still waits whose request a recovered entity has stashed, kept, or forwarded within the node.
	OwesAnswer() bool
	// Report makes an entity report to [Host.MayFollow] now and from now on, even if it hasn't reached the marker yet.
	Report(marker Drain)
	// IgnoreTimerWork makes the work that timers and watches begin from now on background work, as during any other [Drain].
	IgnoreTimerWork(marker Drain)
	// HasOnlyTicks reports whether all messages in the mailbox come from the runtime.
	HasOnlyTicks() bool
	// CanMailboxTravel reports whether travels accepts all messages in the mailbox, except those of the runtime.
	CanMailboxTravel(travels func(Message[P]) bool) bool
	// IsBacklogPortable reports whether all messages in the mailbox precede the marker, come from neither the actor nor
	// its children, and are accepted by travels. The tick of a one-shot timer and a Terminated aren't portable; other messages
	// of the runtime don't count.
	IsBacklogPortable(travels func(Message[P]) bool) bool
}

// Activity says what keeps an actor from stopping.
type Activity struct {
	// Awaits says that the actor takes no message until a call of actor.Await has ended.
	Awaits bool
	// Works says that the actor takes messages while accepted work runs in the background.
	Works bool
	// HasBacklog says that messages wait in the mailbox.
	HasBacklog bool
	// HasTimers says that the actor has timers, which a stop would cancel.
	HasTimers bool
	// Stashed is the number of messages in the stash.
	Stashed int
	// HasPriorities says that a message may overtake others in the mailbox.
	HasPriorities bool
	// WorksOnlyForReads says that read-only requests have begun all the work of Works, since the actor reports to its host.
	WorksOnlyForReads bool
	// WorkBegan is when the actor has last begun the work of Works since it reports to its host, or zero.
	WorkBegan time.Time
}

// Visitor shows a host its actors from outside their turns.
type Visitor[P any] interface {
	// Visit calls f on the turn of a local actor, ahead of the mailbox. It doesn't call f if the actor stops first.
	Visit(actor P, f func(Hosted[P]))
	// IsWorking reports whether a local actor has accepted work that a [Drain] would wait for. It is safe on every goroutine.
	IsWorking(actor P) bool
	// IsAwaiting reports whether a local actor takes no messages at present, as during actor.Await. It is safe on every goroutine.
	IsAwaiting(actor P) bool
	// AsksRemotely reports whether a local actor or its work has an open ask to another node. It reads all such asks of the
	// node, and is safe on every goroutine.
	AsksRemotely(actor P) bool
	// Outranks reports whether a message has a higher priority than some message that was in the mailbox of a local actor
	// when the last marker arrived. It is safe on every goroutine.
	Outranks(actor P, msg any) bool
}
