package lifecycle

import "time"

// TurnKey is the key under which an actor.Context has a [Turn] as a value.
type TurnKey struct{}

// Turn shows a host what one of its actors is doing. The methods belong to the turn of that actor. P is actor.PID.
type Turn[P any] interface {
	Activity() Activity
	// Withdraw removes the newest messages of other senders from the mailbox, back to the first message that travels
	// rejects. The messages of the runtime, of the actor and of its children stay, as does all of a priority mailbox.
	Withdraw(travels func(Message[P]) bool) []Message[P]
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
	// Lingers says that a [Drain] waits for accepted work or for the stash.
	Lingers bool
	// WorkBegan is when the actor has last accepted work since a Drain reached the head of its mailbox, or zero.
	WorkBegan time.Time
}

// Visitor is an extension of every system.
type Visitor[P any] interface {
	// Visit calls f on the turn of a local actor, ahead of the mailbox. It doesn't call f if the actor stops first.
	Visit(actor P, f func(Turn[P]))
	// IsWorking reports whether a local actor has accepted work that a [Drain] would wait for. It is safe on every goroutine.
	IsWorking(actor P) bool
}

// Recoverer is a [Salvager] that learns when the actor.Await of its PreStart has ended. It may get further calls.
type Recoverer interface{ Recovered(RecovererMark) }

// RecovererMark keeps programs from implementing [Recoverer].
type RecovererMark struct{}

// Mover is a [Salvager] that knows whether it stops because it goes to another node.
type Mover interface{ Moves(MoverMark) bool }

// MoverMark keeps programs from implementing [Mover].
type MoverMark struct{}
