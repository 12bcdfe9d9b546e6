package persistence

import (
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// Outbox creates durable messages for one entity type, whose commands have type C. Obtain it from
// troupe.Outbox, and keep it in a field of the sending behaviour. A unit test may use a literal or
// the zero value.
type Outbox[C any] struct {
	// Type is the name of the receiving entity type.
	Type string
}

// To returns a message that delivers command to the entity id. Pass it to [Effect.Send].
func (o Outbox[C]) To(id string, command C) Message {
	return Message{Type: o.Type, ID: id, Command: command}
}

// Message is a durable message from one entity to another. Make one with [Outbox.To].
type Message struct {
	// Type and ID identify the receiver.
	Type, ID string
	// Command is the command that is passed to the receiver's Decide.
	Command any
	// Refused is the command that is sent back to the sender if the message is refused, or nil; see
	// [Message.IfRefused].
	Refused any
}

// IfRefused returns a copy of m that notifies its sender of a refusal. If the receiver refuses the
// message, or an operator rejects it, the sender receives command as a durable message. Without
// IfRefused, the refusal is a dead letter that operators can list.
func (m Message) IfRefused(command any) Message {
	m.Refused = command
	return m
}

// Refusal holds the reason why a durable message was refused. Embed it in the command that you pass
// to [Message.IfRefused], and Troupe fills it in before it calls the sender's Decide.
type Refusal struct {
	// Reason is the text of the receiver's error, up to 1 KiB.
	Reason string
}

// ErrRejected is the refusal of a durable message that an operator has rejected.
var ErrRejected = codec.NewError("troupe.persistence.Rejected", "an operator has rejected the message")

// Send stores durable messages together with the events of the effect: a message exists if and only
// if the events are stored. An effect without events may send too. Each receiver stores exactly one
// decision about its message, and receives the messages of one sender in order. The receiver's
// replies are discarded.
//
//	return t.Persist(Finished{}).Send(t.drivers.To(trip.Driver, Release{Trip: id}))
//
// The sender's command is refused, with nothing stored, if a message has no declared outbox, has an
// invalid id, can't be encoded and decoded again, or exceeds 1,000,000 bytes.
//
// A receiver refuses a durable message permanently with [Effects.Refuse] or [Effects.Unhandled]. A
// message with [Message.IfRefused] is also refused if the receiver's effect contains invalid data,
// such as an empty id or too many events.
//
// If the receiver returns [Effects.Stash], panics, can't reach its store, or refuses with an error
// that wraps feed.ErrTemporary, the message is redelivered after a pause. Later durable messages
// from the sender's entity type to the same receiver wait behind it.
func (e Effect[S, E]) Send(messages ...Message) Effect[S, E] {
	e.plan.send(messages)
	return e
}

// Messages returns the durable messages of the effect, in order.
func (e Effect[S, E]) Messages() []Message { return e.plan.messages() }

// setRefusal sets the Reason of the command held in variable, if that command embeds a [Refusal].
func setRefusal(variable reflect.Value, reason string) {
	editCommand(variable, func(command any) {
		if embedder, ok := command.(interface{ refusal() *Refusal }); ok && embedder.refusal() != nil {
			embedder.refusal().Reason = reason
		}
	})
}

func (r *Refusal) refusal() *Refusal { return r }
