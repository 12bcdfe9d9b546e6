package persistencetest

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/fidelity"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/initial"
)

// Step is the result of one command in [Play].
type Step[S, E any] struct {
	// Events are the events that the command stores.
	Events []E
	// Replies are the messages sent to the command's sender. A refusal is an actor.Failure.
	Replies []any
	// Messages are the durable messages that the command sends.
	Messages []persistence.Message
	// State is the entity's state after the command.
	State S
	// Deleted reports that the command deleted the entity's events and state. Stashed and Unhandled
	// report that the command was stashed or not handled, and Stopped that it stopped the actor.
	Deleted, Stashed, Unhandled, Stopped bool
	// Err is the error with which the command is refused, or nil. It is also in Replies, as an
	// actor.Failure.
	Err error
	// Reminders are the reminders that the command's effect sets, as they were passed to Remind.
	Reminders []persistence.Reminder
	// CancelledReminders are the names that were passed to CancelReminder. They don't include
	// reminders that end by themselves, after their delivery or with a deletion.
	CancelledReminders []string
}

// Played is the result of running a list of commands with [Play].
type Played[S, E any] struct {
	// State is the entity's state after the last command.
	State S
	// Events are all events in order, since the last deletion.
	Events []E
	// Messages are the durable messages of all commands, in order.
	Messages []persistence.Message
	// Steps has one entry each time that a command is processed. A stashed command has a further
	// entry when it is unstashed.
	Steps []Step[S, E]
}

// Play runs commands through the behaviour b in order, without an actor, journal or clock. As in an
// actor, a stashed command is processed again when a later command unstashes it, and no command is
// processed after a stop. Functions passed to Effect.Then are not run, and reminders never
// become due: pass the command of a due reminder like any other.
//
// Play fails the test if it finds that Decide or Evolve isn't pure: calling Decide twice must
// produce the same events and messages, and replaying all events must produce the same state.
//
// Play also fails the test if a command that is passed to Message.IfRefused isn't a C, because the
// entity could never receive it. As in an actor, that step is refused with an error that wraps
// [persistence.ErrInvalid], and has no other effect.
//
// If C is an interface, pass a slice, because Go doesn't infer an interface from arguments of
// concrete types:
//
//	Play(t, Carts{}, []Command{Add{}, Remove{}}...)
func Play[S, C, E any](t testing.TB, b persistence.Behaviour[S, C, E], commands ...C) Played[S, E] {
	t.Helper()
	p := Played[S, E]{State: initial.State[S](b)}
	var stash []C
	for queue := commands; len(queue) > 0; {
		command := queue[0]
		queue = queue[1:]
		effect := b.Decide(p.State, command)
		again := b.Decide(p.State, command)
		if !reflect.DeepEqual(effect.Events(), again.Events()) {
			t.Errorf("deciding %+v twice stores %+v and %+v: Decide is not pure", command, effect.Events(), again.Events())
		}
		if !reflect.DeepEqual(effect.Messages(), again.Messages()) {
			t.Errorf("deciding %+v twice sends %+v and %+v: Decide is not pure", command, effect.Messages(), again.Messages())
		}
		if err := checkIfRefused(effect.Messages(), reflect.TypeFor[C]()); err != nil {
			t.Errorf("deciding %+v: %v; pass IfRefused a command of the sender", command, err)
			effect = persistence.Effects[S, E]{}.Refuse(err)
		}
		step := Step[S, E]{
			Events: effect.Events(), Messages: effect.Messages(),
			Deleted: effect.Deletes(), Stashed: effect.Stashes(), Unhandled: effect.IsUnhandled(), Stopped: effect.Stops(),
		}
		step.Reminders, step.CancelledReminders = effect.Reminders()
		if step.Stashed {
			stash = append(stash, command)
		}
		if effect.Deletes() {
			p.State, p.Events = initial.State[S](b), nil
		}
		for _, event := range step.Events {
			p.State = b.Evolve(p.State, event)
		}
		p.Events = append(p.Events, step.Events...)
		p.Messages = append(p.Messages, step.Messages...)
		step.State, step.Replies = p.State, effect.Replies(p.State)
		step.Err = refusalIn(step.Replies)
		p.Steps = append(p.Steps, step)
		if effect.Unstashes() {
			queue, stash = append(stash, queue...), nil
		}
		if step.Stopped {
			break
		}
	}
	replayed := Replay(b, p.Events...)
	if err := new(fidelity.Checker).Compare(nil, fidelity.Exact, p.State, replayed); err != nil {
		t.Errorf("replaying the events leads to %+v, the commands led to %+v: Evolve is not pure (after the replay, %v)", replayed, p.State, err)
	}
	return p
}

// checkIfRefused returns an error if one of the messages would return a command that its sender
// doesn't accept. commands is the sender's command type.
func checkIfRefused(messages []persistence.Message, commands reflect.Type) error {
	sender := outbox.Receiver{Commands: commands}
	for _, m := range messages {
		if m.Refused == nil {
			continue
		}
		if err := sender.CheckCommand(m.Refused); err != nil {
			return fmt.Errorf("the message %s isn't stored: IfRefused: %w: %w", outbox.CommandName(m.Command), persistence.ErrInvalid, err)
		}
	}
	return nil
}

var errNoCause = errors.New("the command is refused with a nil error")

// refusalIn returns the error of the first reply, if that is a failure. An ask ignores later replies.
func refusalIn(replies []any) error {
	if len(replies) > 0 {
		if failure, ok := replies[0].(actor.Failure); ok {
			return cmp.Or(failure.Err, errNoCause)
		}
	}
	return nil
}

// Replay applies events to the initial state of b, as a recovery would, and returns the resulting
// state.
func Replay[S, C, E any](b persistence.Behaviour[S, C, E], events ...E) S {
	state := initial.State[S](b)
	for _, event := range events {
		state = b.Evolve(state, event)
	}
	return state
}
