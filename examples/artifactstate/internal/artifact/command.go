package artifact

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// ErrTooLate means that a command was refused because its deadline had passed. Nothing was changed.
var ErrTooLate = errors.New("too late, nobody waits for it any more")

// Command is a message to an entity: [MarkRead], [AddToFeed], [RemoveFromFeed] or
// [GetState]. All are answered with a [Reply].
type Command interface {
	actor.Protocol[Command]
	actor.Request[Reply]
}

// Reply is an entity's reply to a [Command]. If the command changes the state, the reply is sent
// once the event is stored.
type Reply struct {
	// State is the state after the command.
	State State `msgpack:"state"`
	// TooLate is set if the command was refused because its deadline had passed.
	TooLate bool `msgpack:"tooLate,omitempty"`
	// Host is the address of the entity's node.
	Host string `msgpack:"host,omitempty"`
}

// MarkRead marks the artifact as read by the user.
type MarkRead struct {
	actor.MessageOf[Command]
	actor.Returns[Reply]

	// Until is when the sender stops waiting; from then on the command is refused. The zero
	// value means never.
	Until time.Time `msgpack:"until"`
}

// AddToFeed adds the artifact to the user's feed.
type AddToFeed struct {
	actor.MessageOf[Command]
	actor.Returns[Reply]

	// Until is when the sender stops waiting; from then on the command is refused. The zero
	// value means never.
	Until time.Time `msgpack:"until"`
}

// RemoveFromFeed removes the artifact from the user's feed.
type RemoveFromFeed struct {
	actor.MessageOf[Command]
	actor.Returns[Reply]

	// Until is when the sender stops waiting; from then on the command is refused. The zero
	// value means never.
	Until time.Time `msgpack:"until"`
}

// GetState asks for the state of the pair. It changes nothing, so it has no deadline.
type GetState struct {
	actor.MessageOf[Command]
	actor.Returns[Reply]
}

// Decide returns the event that command c causes in state s, or no event if c changes nothing. If
// now is at or after the deadline of c, Decide returns an error that wraps [ErrTooLate].
//
// The deadline matters because a command can be delayed in a connection, or in a buffer while a
// shard moves. If the command were applied after its sender had timed out, it could undo the
// sender's next change.
func Decide(now time.Time, s State, c Command) ([]Event, error) {
	event, holds, until := change(s, c)
	switch {
	case event == nil:
		return nil, nil
	case !until.IsZero() && !now.Before(until):
		return nil, fmt.Errorf("%T until %s: %w", c, until.Format(time.RFC3339Nano), ErrTooLate)
	case holds:
		return nil, nil
	}
	return []Event{event}, nil
}

// change returns the event and the deadline of command c. holds is true if s already has the value
// that c would set. The event is nil if c is a query.
func change(s State, c Command) (event Event, holds bool, until time.Time) {
	switch c := c.(type) {
	case MarkRead:
		return ArtifactRead{}, s.Read, c.Until
	case AddToFeed:
		return AddedToFeed{}, s.InFeed, c.Until
	case RemoveFromFeed:
		return RemovedFromFeed{}, !s.InFeed, c.Until
	}
	return nil, false, time.Time{}
}
