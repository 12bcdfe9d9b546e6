package lifecycle

import "github.com/troupe-go/troupe/internal/load/loadshed"

// Host is the set of callbacks through which a component, such as sharding, manages the life of an
// actor. To install a Host, the component returns it from the actor's factory, either as its own
// actor or as a wrapper around a user's actor. The methods run on the actor's turn. P is actor.PID.
type Host[P any] interface {
	// HostKind specifies how the runtime treats the actor when it stops. It must return the same
	// value at every call.
	HostKind() HostKind
	// SheddingGate returns the gate that sheds the actor's asks during an overload. If it returns
	// nil, the actor shares a gate with the other actors of its Go type.
	SheddingGate() *loadshed.Gate
	// Recovered is called when an entity has finished its recovery, that is, the actor.Await that
	// its PreStart began. It may be called more than once.
	Recovered()
	// MayFollow reports whether the actor may stop now in order to move to another node. If it
	// returns true, the actor stops before its next message. It is called with atMarker set when
	// the actor dequeues a [Drain] with Marker set, and from then on after each message and each
	// result of asynchronous work.
	MayFollow(turn Hosted[P], marker Drain, atMarker bool) bool
	// Moves reports whether the actor is stopping in order to move to another node.
	Moves() bool
	// PassesState reports whether the actor has a warm state, and is stopping in order to pass it to
	// a successor on another node; see [LimitTimerWork].
	PassesState() bool
	// TakeUnhandled lets the host forward the messages that the stopped actor didn't handle. It
	// must set [Message.Taken] on each message that it forwards. It is called after PostStop, when
	// the mailbox is closed, and before the parent is notified of the stop.
	TakeUnhandled(End[P])
}

// HostKind specifies how the runtime stops the actor of a [Host], and which unhandled messages it
// passes to the Host.
type HostKind uint8

const (
	// TakesUnhandled is the kind for an ordinary actor. When the actor stops, its [Host] receives
	// the unhandled messages, except those that the actor sent to itself.
	TakesUnhandled HostKind = iota
	// Entity is the kind for a sharded entity. When the entity stops, its [Host] receives the
	// unhandled messages, including those that the entity sent to itself. After the entity's
	// recovery, the runtime also tracks the asks that the entity has yet to answer.
	Entity
	// SelfDraining is the kind for an actor that has work to finish outside its mailbox. The
	// runtime delivers actor.PoisonPill to its Receive method, and the actor must then stop itself.
	// Its unhandled messages aren't passed to the [Host].
	SelfDraining
)

// BaseHost provides default implementations of all methods of [Host]. Embed it and override the
// methods that you need.
type BaseHost[P any] struct{}

// HostKind returns [TakesUnhandled].
func (BaseHost[P]) HostKind() HostKind { return TakesUnhandled }

// SheddingGate returns nil, so the actor shares its load-shedding state with the other actors of
// its Go type.
func (BaseHost[P]) SheddingGate() *loadshed.Gate { return nil }

// Recovered does nothing.
func (BaseHost[P]) Recovered() {}

// MayFollow returns false, so the actor never stops in order to move to another node.
func (BaseHost[P]) MayFollow(Hosted[P], Drain, bool) bool { return false }

// Moves returns false, which means that the actor isn't moving to another node.
func (BaseHost[P]) Moves() bool { return false }

// PassesState returns false, which means that the actor has no warm state.
func (BaseHost[P]) PassesState() bool { return false }

// TakeUnhandled does nothing, so the unhandled messages become dead letters.
func (BaseHost[P]) TakeUnhandled(End[P]) {}

// Durability specifies whether an actor's state survives when the actor stops.
type Durability uint8

const (
	// Volatile means that the actor's state is lost when the actor stops.
	Volatile Durability = iota
	// Recoverable means that the actor's next incarnation recovers the complete state.
	Recoverable
)

// IsRecoverable reports whether receiver, the value of an actor, has a Durability method that
// returns [Recoverable]. A user's wrapper around such a value doesn't count as recoverable, because
// the wrapper may have state of its own.
func IsRecoverable(receiver any) bool {
	r, declares := receiver.(interface{ Durability() Durability })
	return declares && r.Durability() == Recoverable
}
