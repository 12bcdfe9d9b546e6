package permit

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// The messages are stored in journals, so their field names must never change.

// Ticket identifies one request for a permit.
type Ticket struct {
	Type   string `msgpack:"type"` // the entity type of the saga
	ID     string `msgpack:"id"`
	Number int    `msgpack:"number"` // distinguishes the tickets of one saga
}

// Command is a message that a limit's entity accepts.
type Command interface{ isCommand() }

// Request asks for a permit.
type Request struct {
	Ticket Ticket `msgpack:"ticket"`
	Key    string `msgpack:"key,omitempty"`
	// First puts the ticket at the front of its key's queue, because it replaces an interrupted
	// attempt.
	First bool `msgpack:"first,omitempty"`
}

// Started reports that the attempt of a ticket has begun.
type Started struct {
	Ticket Ticket `msgpack:"ticket"`
}

// Release returns the permit of a ticket, or withdraws the ticket from the queue.
type Release struct {
	Ticket Ticket `msgpack:"ticket"`
	// Unused indicates that the saga hasn't accepted a grant, so the permit doesn't count as a start.
	Unused bool `msgpack:"unused,omitempty"`
}

// Grant tells a saga that its ticket with the given number has a permit.
type Grant struct {
	Limit  string `msgpack:"limit"`
	Number int    `msgpack:"number"`
}

// serve is the message, and the key, of the entity's timer.
type serve struct{}

type getStatus struct{ actor.Returns[Status] }

func (Request) isCommand()   {}
func (Started) isCommand()   {}
func (Release) isCommand()   {}
func (serve) isCommand()     {}
func (getStatus) isCommand() {}

// Register registers the messages, the event and the state of limits.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Request](reg, "troupe.limit.Request.v1", codec.PermissionMember),
		codec.Register[Started](reg, "troupe.limit.Started.v1", codec.PermissionMember),
		codec.Register[Release](reg, "troupe.limit.Release.v1", codec.PermissionMember),
		codec.Register[Grant](reg, "troupe.limit.Grant.v1", codec.PermissionMember),
		codec.Register[serve](reg, "troupe.limit.Serve.v1", codec.PermissionMember),
		codec.Register[getStatus](reg, "troupe.limit.GetStatus.v1", codec.PermissionMember),
		codec.Register[Status](reg, "troupe.limit.Status.v1", codec.PermissionMember),
		codec.Register[Event](reg, "troupe.limit.Event.v1", codec.PermissionMember),
		// The default size would hold only about 30,000 tickets.
		codec.Register[*Queue](reg, "troupe.limit.Queue.v1", codec.PermissionMember, codec.MaxSize(persistence.SnapshotMax)),
	)
}
