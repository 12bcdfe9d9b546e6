package persistence

import (
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// Outbox makes the durable messages to a type of entities with commands C. troupe.Outbox declares and returns one; keep it in a field
// of the behaviour. A unit test may use a literal, or the zero value.
type Outbox[C any] struct {
	// Type is the name of the receiving entities.
	Type string
}

// To returns a message to the entity with an id, for [Effect.Send].
func (o Outbox[C]) To(id string, command C) Message {
	return Message{Type: o.Type, ID: id, Command: command}
}

// Message is a durable message from one entity to another. Make one with [Outbox.To].
type Message struct {
	// Type and ID identify the receiver.
	Type, ID string
	// Command is what the receiver's Decide gets.
	Command any
	// Refused is the command of [Message.IfRefused], or nil.
	Refused any
}

// IfRefused returns m with a command for its sender. If the receiver refuses the message, or an operator rejects it, the sender
// gets the command as a durable message. Without IfRefused, the refusal is a dead letter that operators can list.
func (m Message) IfRefused(command any) Message {
	m.Refused = command
	return m
}

// Refusal says why a durable message was refused. Embed it in the command of [Message.IfRefused], and Decide gets it filled in.
type Refusal struct {
	// Reason is the text of the receiver's error, up to 1 KiB.
	Reason string
}

// ErrRejected is the refusal of a durable message that an operator has rejected.
var ErrRejected = codec.NewError("troupe.persistence.Rejected", "an operator has rejected the message")

// Send stores durable messages together with the events of the effect: a message exists if and only if the events are stored. An effect
// without events may send too. Each receiver then stores exactly one decision about its message, and gets the messages of one sender in
// order. The receiver's replies are discarded.
//
//	return t.Persist(Finished{}).Send(t.drivers.To(trip.Driver, Release{Trip: id}))
//
// The command is refused, with nothing stored, if a message has no declared outbox, has an invalid id, can't be encoded and read back,
// or has more than 1,000,000 bytes.
//
// [Effects.Refuse] and [Effects.Unhandled] refuse a durable message for good. A message with
// [Message.IfRefused] is also refused if the receiver's effect contains invalid data, such as an empty
// id or too many events. [Effects.Stash], a panic, a failure of the store, or a refusal with an error
// that wraps feed.ErrTemporary decide nothing: the message comes again after a pause, and later
// durable messages from the sender's type wait behind it.
func (e Effect[S, E]) Send(messages ...Message) Effect[S, E] {
	e.plan.send(messages)
	return e
}

// Messages returns the durable messages of the effect, in order.
func (e Effect[S, E]) Messages() []Message { return e.plan.messages() }

// setRefusal fills in the [Refusal] that the command in a variable embeds, if there is one.
func setRefusal(variable reflect.Value, reason string) {
	editCommand(variable, func(command any) {
		if embedder, ok := command.(interface{ refusal() *Refusal }); ok && embedder.refusal() != nil {
			embedder.refusal().Reason = reason
		}
	})
}

func (r *Refusal) refusal() *Refusal { return r }
