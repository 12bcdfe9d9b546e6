package handle

import "errors"

// Key is the argument of actor.System.Internal. Programs can't create a Key, so they can't call that
// method.
type Key struct{ _ struct{} }

// Link sends to one actor on another node. Package remote implements it. Its methods never
// block and are safe for concurrent use.
type Link[PID, Latch any] interface {
	// Send sends a user message to the actor. If that is impossible, the message becomes a dead
	// letter through access.Port.Drop, and Send returns an error. The error is only for information: nil
	// doesn't mean that the message will arrive. msg may carry a trace.
	//
	// If the connection is full and mayBlock is true, msg is neither sent nor dropped. Send then
	// returns a latch, retry, that opens when the caller should try again. The latch always opens
	// soon.
	Send(msg any, from PID, mayBlock bool) (retry *Latch, err error)
	// SendSystem sends a system message, such as a watch or a stop. It is delivered exactly once
	// and in order, or the node is quarantined. Package wire defines the values of kind.
	SendSystem(kind byte, from PID)
}

// Batch holds the messages that one connection has passed to access.Port.Collect, until they are
// delivered. The zero value is empty. A Batch isn't safe for concurrent use.
type Batch struct {
	// Held belongs to package actor, whose types this package can't name.
	Held any
}

// ErrAttached is returned by access.Port.Attach if the system already has remoting.
var ErrAttached = errors.New("remoting is attached already")
