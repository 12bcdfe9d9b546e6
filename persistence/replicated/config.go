package replicated

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/replicas"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures a replica of an entity with states S and commands C. All fields but
// Message, PullEvery and CatchUpFirst are required.
type Config[S, C any] struct {
	// Replica is the name of this replica, such as that of its data centre.
	Replica string
	// Others are the names of the other replicas. To add a replica, start it with the names of the
	// existing replicas, and then restart each of them with the new name added.
	Others []string
	// Ref returns a ref to another replica of the same entity. It is called for each
	// message, and must not block. If it returns the zero Ref, because
	// the replica isn't known yet, the message is dropped and sent again later.
	Ref func(replica string) actor.Ref[C]
	// Message turns a [Message] into a command, usually by embedding it in a type of the
	// entity's protocol. Default: the Message itself, if C allows that.
	Message func(m Message) C
	// Store specifies where the replica's events are stored. DeleteEvents, Adapters,
	// RememberCommands, CommandsPerAppend, RecoverTo and SkipRecovery aren't allowed.
	Store persistence.Config[State[S]]
	// PullEvery is how often the replica asks another replica for missing events, until both have
	// the same events. Default 5 s. A higher value costs fewer messages; a lower one recovers from
	// lost messages sooner. Keep it far below the time after which an idle entity is passivated.
	PullEvery time.Duration
	// CatchUpFirst makes a replica fetch the events of all other replicas after each start, before
	// it stores events of its own. Commands that would store events are stashed meanwhile. Set it
	// after the journal was lost or restored, so that the replica retrieves its lost events before
	// it creates new ones. Default false: only a replica without events of its own asks first. It
	// waits only for the replicas that it can reach, and for at most 2 s unless they report lost events.
	CatchUpFirst bool
}

func (c Config[S, C]) pullEvery() time.Duration { return cmp.Or(c.PullEvery, 5*time.Second) }

// Validate returns an error for the first field that is missing or invalid. It wraps
// persistence.ErrInvalid. A replica with an invalid config stops at its start.
func (c Config[S, C]) Validate() error {
	_, plain := any(Message{}).(C)
	what := ""
	switch {
	case c.Replica == "" || slices.Contains(c.Others, ""):
		what = "a replica has no name; set Replica, and list no empty names in Others"
	case slices.Contains(c.Others, c.Replica):
		what = fmt.Sprintf("Others contains %q, which is this replica", c.Replica)
	case c.Ref == nil:
		what = "Ref is missing"
	case c.Message == nil && !plain:
		what = "Message is missing: commands of this type can't be a Message, so say which command contains it"
	case c.PullEvery < 0:
		what = fmt.Sprintf("PullEvery is %v; it can't be negative", c.PullEvery)
	case c.Store.DeleteEvents:
		what = "DeleteEvents is set; other replicas may need the events"
	case c.Store.Adapters != nil:
		what = "Adapters are set; stored events of replicas can't be adapted"
	case c.Store.RememberCommands != 0:
		what = "RememberCommands is set; replicas can't recognise repeated commands yet"
	case c.Store.CommandsPerAppend > 1:
		what = "CommandsPerAppend is set; a replica stores each command in its own append, so leave it out"
	case c.Store.RecoverTo != 0 || c.Store.SkipRecovery:
		what = "RecoverTo or SkipRecovery is set; a replica needs all its events, to know which events of other replicas it has received"
	default:
		return c.Store.Validate()
	}
	return fmt.Errorf("%w: replica of %q: %s", persistence.ErrInvalid, c.Store.ID, what)
}

func (c Config[S, C]) command(m Message) C {
	if c.Message == nil {
		return any(m).(C)
	}
	return c.Message(m)
}

// ErrDiverged is the error with which a diverged replica refuses commands that would store events.
// A replica diverges if it loses part of its journal and then stores new events: two events have
// the same number, so the replicas can't agree. The error's text explains the repair.
var ErrDiverged = codec.NewError("troupe.replicated.Diverged", "the replica has diverged")

// Register registers the types that replicas store and send. Register the events, and the
// command that contains a [Message], as well. With snapshots, also register State[S] under a
// name of your own.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Entry](reg, "troupe.replicated.Entry.v1"),
		codec.Register[Message](reg, replicas.MessageName),
	)
}
