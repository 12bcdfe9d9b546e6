package handle

import (
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/wire"
)

// TurnKey is the key under which an actor.Context has its [Turn] as a value.
type TurnKey struct{}

// Turn is the handle of an actor.Context. Except for those of Origin, its methods belong to the actor's turn.
type Turn[PID any] interface {
	Origin[PID]
	Request[PID]

	// Incarnation ties resources to the actor's life.
	Incarnation() lifecycle.Incarnation
	// Hosted returns the actor as its host sees it.
	Hosted() lifecycle.Hosted[PID]
}

// Request is the part of a [Turn] that concerns the current message.
type Request[PID any] interface {
	// PeekSender returns the sender without planning a later answer; see asker.Peek.
	PeekSender() PID
	// Release says that the actor's handling of the request has had no effect; see package askoutcome. Call Release before
	// the request is passed on or refused. If another actor has handled the request before, Release does nothing.
	Release()
	// WaitsIn records where the ask is going to wait, if a gate observes the ask.
	WaitsIn(p loadshed.Place)

	// Carried returns the trace and the metadata that the actor passes on.
	Carried() wire.Carried
	// SetCarried is like actor.Context.SetTrace.
	SetCarried(wire.Carried)
	// Carry returns msg with the result of Carried.
	Carry(msg any) any
}

// OriginKey is the key under which the context of an actor's ask, or of its work, has an [Origin] as a value.
type OriginKey struct{}

// Origin says who waits for the asks that are made with a context. It is safe for concurrent use.
type Origin[PID any] interface {
	// Actor returns the actor that asks.
	Actor() PID
	// Caller returns the uid of a node if the actor asks while it handles an ask from that node, and otherwise 0. On the
	// actor's own node, only the asks of actors count.
	Caller() uint64
}
