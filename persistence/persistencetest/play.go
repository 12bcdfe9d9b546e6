package persistencetest

import (
	"reflect"
	"testing"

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
// processed after a stop. Functions passed to Effect.Then are not run.
//
// Play fails the test if it finds that Decide or Evolve isn't pure: calling Decide twice must
// produce the same events and messages, and replaying all events must produce the same state.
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
		step := Step[S, E]{
			Events: effect.Events(), Messages: effect.Messages(),
			Deleted: effect.Deletes(), Stashed: effect.Stashes(), Unhandled: effect.IsUnhandled(), Stopped: effect.Stops(),
		}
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
		p.Steps = append(p.Steps, step)
		if effect.Unstashes() {
			queue, stash = append(stash, queue...), nil
		}
		if step.Stopped {
			break
		}
	}
	if replayed := Replay(b, p.Events...); !reflect.DeepEqual(replayed, p.State) {
		t.Errorf("replaying the events leads to %+v, the commands led to %+v: Evolve is not pure", replayed, p.State)
	}
	return p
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
