package artifact

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// ErrTooLate: the command's deadline has passed. Nothing was changed.
var ErrTooLate = errors.New("too late, nobody waits for it any more")

// Command is a message to an entity: [MarkRead], [AddToFeed], [RemoveFromFeed] or
// [GetState]. All are answered with a [Reply].
type Command interface {
	actor.Protocol[Command]
	actor.Request[Reply]
}

// Reply is the answer of an entity. Changes are answered once they are durable.
type Reply struct {
	// State is the state after the command.
	State State `msgpack:"state"`
	// TooLate says that the command was refused because its deadline had passed.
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

// Decide returns the event for c in the state s at the time now, or none if c changes
// nothing. If the deadline of c has passed, it returns no event and an error that wraps
// [ErrTooLate].
//
// The deadline matters because a change can wait, in a buffer while a shard moves or in a
// connection. If it were made after its sender had been told that it failed, it could undo
// the sender's next change.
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

// change returns the event for a command, whether its result already holds, and its
// deadline. For commands that aren't changes it returns no event.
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
