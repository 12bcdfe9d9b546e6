package lifecycle

import "github.com/troupe-go/troupe/internal/base/loadshed"

// Host is all that package actor asks of a component. The component supplies a Host by returning one from the factory of a
// spawn: its own actor, or a wrapper around a program's actor. The methods run on the actor's turn. P is actor.PID.
type Host[P any] interface {
	// HostKind returns the same value at every call.
	HostKind() HostKind
	// SheddingGate returns the actor's gate. With nil, the actor shares a gate with the actors of its Go type.
	SheddingGate() *loadshed.Gate
	// Recovered is called when the actor.Await of an entity's PreStart has ended. It may get further calls.
	Recovered()
	// MayFollow is called when the actor takes a [Drain] that is a marker from its mailbox, and from then on after each message
	// and each result of work. If it returns true, the actor stops before its next message.
	MayFollow(turn Hosted[P], marker Drain, atMarker bool) bool
	// Moves reports whether the actor stops because it goes to another node.
	Moves() bool
	// TakeUnhandled may pass on the messages that the actor hasn't handled. It is called after PostStop, when the mailbox is closed,
	// and before the parent hears of the end.
	TakeUnhandled(End[P])
}

// HostKind says how the runtime treats the actor of a [Host].
type HostKind uint8

const (
	// TakesUnhandled is an ordinary actor, whose host gets the unhandled messages of other senders.
	TakesUnhandled HostKind = iota
	// Entity is an actor whose host also gets the actor's messages to itself. After a recovery, the runtime lists the answers
	// that the actor owes.
	Entity
	// SelfDraining is an actor that gets an actor.PoisonPill in Receive, because it has more to finish than its mailbox. The
	// actor has to stop itself then, and nothing is salvaged.
	SelfDraining
)

// BaseHost has the defaults of a [Host], for embedding.
type BaseHost[P any] struct{}

// HostKind returns [TakesUnhandled].
func (BaseHost[P]) HostKind() HostKind { return TakesUnhandled }

// SheddingGate returns nil.
func (BaseHost[P]) SheddingGate() *loadshed.Gate { return nil }

// Recovered does nothing.
func (BaseHost[P]) Recovered() {}

// MayFollow returns false.
func (BaseHost[P]) MayFollow(Hosted[P], Drain, bool) bool { return false }

// Moves returns false.
func (BaseHost[P]) Moves() bool { return false }

// TakeUnhandled takes no message.
func (BaseHost[P]) TakeUnhandled(End[P]) {}

// Durability says what becomes of a receiver's state when its actor stops.
type Durability uint8

const (
	// Volatile state is lost.
	Volatile Durability = iota
	// Recoverable state is recovered completely by the next incarnation.
	Recoverable
)

// IsRecoverable reports whether a receiver declares [Recoverable] state with its method Durability. A program's wrapper around such
// a receiver doesn't, because the wrapper may have state of its own.
func IsRecoverable(receiver any) bool {
	r, declares := receiver.(interface{ Durability() Durability })
	return declares && r.Durability() == Recoverable
}
