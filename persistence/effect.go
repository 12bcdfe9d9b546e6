package persistence

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Effect is the result of a command: events to store, followed by replies and other side
// effects. It is a value that the actor carries out. Make one with [Effects]; the zero Effect
// does nothing.
type Effect[S, E any] struct {
	verdict verdict
	events  []E
	tags    []string
	deletes bool // delete everything; there are no events in this case
	then    []after[S]
	stop    bool
	unstash bool

	reminders []reminderChange // at most one for each name
}

// verdict says what happens to the command itself.
type verdict uint8

const (
	handled verdict = iota
	stashed
	unhandled
)

// Position identifies the last event of a command, see [ReplyAt].
type Position struct {
	// ID is the persistence id.
	ID string
	// Seq is the number of the event; 0 if there is none yet.
	Seq uint64
}

// after is one side effect that follows the storing of the events: a reply or a function.
type after[S any] struct {
	reply   func(state S, at Position) any
	run     func(ctx *actor.Context, state S)
	request any // that reply is meant for; nil if the program hasn't named it
}

// Effects makes effects. Embed it in a behaviour, so that Decide reads
//
//	return w.Persist(Deposited{10})
//
// and add what follows with the methods of [Effect], and with [Reply] and [ReplyWith].
type Effects[S, E any] struct{}

// Persist stores events, all or none, and applies them to the state. Without events it is
// None.
func (Effects[S, E]) Persist(events ...E) Effect[S, E] {
	return Effect[S, E]{events: slices.Clone(events)}
}

// None stores nothing. Side effects chained to it happen at once.
func (Effects[S, E]) None() Effect[S, E] { return Effect[S, E]{} }

// Refuse stores nothing and answers the command with an [actor.Failure]: an
// ask returns err.
func (Effects[S, E]) Refuse(err error) Effect[S, E] {
	return Effect[S, E]{}.and(after[S]{reply: func(S, Position) any { return actor.Failure{Err: err} }})
}

// Delete deletes everything that is stored for the actor: its events or states, its snapshots, and
// the commands that it remembers. The actor goes on with its initial state, and the next event gets
// the next number. What follows the effect, such as an answer, comes once all is deleted. Readers of
// the journal get a [Deleted], and may miss events before it.
//
// If the store fails in between, the sender gets an [ErrInDoubt], and the next recovery deletes the
// rest.
func (Effects[S, E]) Delete() Effect[S, E] { return Effect[S, E]{deletes: true} }

// Stop stores nothing and stops the actor.
func (Effects[S, E]) Stop() Effect[S, E] { return Effect[S, E]{}.ThenStop() }

// Stash sets the command aside until an effect with [Effect.ThenUnstash]. If the actor's stash
// is full, the command becomes a dead letter.
func (Effects[S, E]) Stash() Effect[S, E] { return Effect[S, E]{verdict: stashed} }

// Unhandled says that the behaviour doesn't handle the command.
func (Effects[S, E]) Unhandled() Effect[S, E] { return Effect[S, E]{verdict: unhandled} }

// Tag adds tags to all events of the effect, besides those of a [Tagger]. They may depend on the
// state and the command. Tags of a [Effects.Delete] tell readers who select events by a tag of
// the deletion.
//
//	return w.Persist(Deposited{10}).Tag(state.Region)
func (e Effect[S, E]) Tag(tags ...string) Effect[S, E] {
	e.tags = union(e.tags, tags)
	return e
}

// union returns tags with those of more that it lacks. It changes neither.
func union(tags, more []string) []string {
	if len(tags) == 0 {
		return more
	}
	for _, tag := range more {
		if !slices.Contains(tags, tag) {
			tags = append(slices.Clip(tags), tag)
		}
	}
	return tags
}

// Then runs f on the actor's turn, after the events are stored; state includes them. It runs
// at most once, and never in a recovery. Chained side effects happen in their order.
func (e Effect[S, E]) Then(f func(ctx *actor.Context, state S)) Effect[S, E] {
	return e.and(after[S]{run: f})
}

// Reply returns e with an answer to the command, which is sent after the events are stored.
// The compiler checks the type of the answer. If request isn't the current command, the log gets a warning.
//
//	return persistence.Reply(w.Persist(Deposited{10}), command, Done{})
func Reply[S, E, R any](e Effect[S, E], request actor.Request[R], answer R) Effect[S, E] {
	return e.and(after[S]{reply: func(S, Position) any { return answer }, request: request})
}

// ReplyWith is [Reply] with the result of f for the new state. f must be pure.
func ReplyWith[S, E, R any](e Effect[S, E], request actor.Request[R], f func(state S) R) Effect[S, E] {
	return e.and(after[S]{reply: func(state S, _ Position) any { return f(state) }, request: request})
}

// ReplyAt is [ReplyWith] for answers that include the position of the events. With it, the
// caller can wait until a projection shows them. f must be pure.
func ReplyAt[S, E, R any](e Effect[S, E], request actor.Request[R], f func(state S, at Position) R) Effect[S, E] {
	return e.and(after[S]{reply: func(state S, at Position) any { return f(state, at) }, request: request})
}

// ThenStop stops the actor after the rest of the effect.
func (e Effect[S, E]) ThenStop() Effect[S, E] { e.stop = true; return e }

// ThenUnstash returns the stashed commands to the mailbox after the rest of the effect.
// They go ahead of all waiting ones.
func (e Effect[S, E]) ThenUnstash() Effect[S, E] { e.unstash = true; return e }

func (e Effect[S, E]) and(a after[S]) Effect[S, E] {
	e.then = append(slices.Clip(e.then), a)
	return e
}

// MapEffect returns e as the effect of a behaviour that wraps another one. state returns the
// inner state in the outer one, and event the outer event for an inner one. Both must be
// pure.
func MapEffect[S, E, S2, E2 any](e Effect[S, E], state func(S2) S, event func(E) E2) Effect[S2, E2] {
	out := Effect[S2, E2]{verdict: e.verdict, tags: e.tags, deletes: e.deletes, stop: e.stop, unstash: e.unstash, reminders: e.reminders}
	for _, inner := range e.events {
		out.events = append(out.events, event(inner))
	}
	for _, inner := range e.then {
		switch {
		case inner.run != nil:
			out.then = append(out.then, after[S2]{run: func(ctx *actor.Context, s S2) { inner.run(ctx, state(s)) }})
		default:
			reply := func(s S2, at Position) any { return inner.reply(state(s), at) }
			out.then = append(out.then, after[S2]{reply: reply, request: inner.request})
		}
	}
	return out
}

// Events returns the events to store.
func (e Effect[S, E]) Events() []E { return slices.Clone(e.events) }

// Tags returns the tags that [Effect.Tag] has added.
func (e Effect[S, E]) Tags() []string { return slices.Clone(e.tags) }

// Replies returns what the sender of the command is sent if the events lead to state.
// Replies that need a [Position] get the zero one. Functions given to Then are not run.
func (e Effect[S, E]) Replies(state S) []any {
	var replies []any
	for _, a := range e.then {
		if a.reply != nil {
			replies = append(replies, a.reply(state, Position{}))
		}
	}
	return replies
}

// Deletes reports whether everything is deleted, see [Effects.Delete].
func (e Effect[S, E]) Deletes() bool { return e.deletes }

// Stops reports whether the actor stops.
func (e Effect[S, E]) Stops() bool { return e.stop }

// Stashes reports whether the command is stashed.
func (e Effect[S, E]) Stashes() bool { return e.verdict == stashed }

// Unstashes reports whether the stashed commands return.
func (e Effect[S, E]) Unstashes() bool { return e.unstash }

// IsUnhandled reports whether the behaviour didn't handle the command.
func (e Effect[S, E]) IsUnhandled() bool { return e.verdict == unhandled }
