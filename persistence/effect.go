package persistence

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Effect is the result of a command: events to store, followed by replies and other side
// effects. It is a value that the actor carries out. Make one with [Effects]; the zero Effect
// does nothing.
type Effect[S, E any] struct {
	_    [0]func(S, E) // prevents a conversion between effects of different types
	plan plan
}

// Position identifies the last event of a command, see [ReplyAt].
type Position struct {
	// ID is the persistence id.
	ID string
	// Seq is the number of the event; 0 if there is none yet.
	Seq uint64
}

// Effects provides the constructors of [Effect]. Embed it in a behaviour, so that Decide can write
//
//	return w.Persist(Deposited{10})
//
// Add replies and other side effects with [Reply], [ReplyWith] and the methods of [Effect].
type Effects[S, E any] struct{}

// Persist stores events atomically, and applies them to the state. Without events it is equivalent
// to None.
func (Effects[S, E]) Persist(events ...E) Effect[S, E] {
	boxed := eventSlots(len(events))
	for i := range events {
		boxed[i] = events[i]
	}
	return Effect[S, E]{plan: plan{events: boxed}}
}

// None stores nothing. Side effects chained to it happen at once.
func (Effects[S, E]) None() Effect[S, E] { return Effect[S, E]{} }

// Refuse stores nothing and answers the command with an [actor.Failure]: an
// ask returns err.
func (Effects[S, E]) Refuse(err error) Effect[S, E] { return Effect[S, E]{plan: refusal(err)} }

// Delete erases the actor's stored data: its events or states, its snapshots, and its remembered
// commands. The actor continues with its initial state, and sequence numbers keep counting up. Readers
// of the journal receive a [Deleted]. Unless the effect has tags of its own, that event takes over the
// tags of the stored events, which the actor has to read for that purpose. Of events that were deleted
// earlier, it takes over the tags that projections select.
//
// The data needed to recognise redeliveries remains: feed positions and the hashed ids of commands. The
// reply to the deleting command remains only if it is a number, a boolean or a zero value. With
// [Config].RememberCommands, that command's id and replies remain as they are.
//
// Replies and other side effects run once the data is erased, or once the erasure has been
// postponed for a reader that still needs the events. If the store fails during the erasure, the
// sender receives [ErrInDoubt], and the next recovery erases the rest.
func (Effects[S, E]) Delete() Effect[S, E] { return Effect[S, E]{plan: plan{deletes: true}} }

// Stop stores nothing and stops the actor.
func (Effects[S, E]) Stop() Effect[S, E] { return Effect[S, E]{plan: plan{stop: true}} }

// Stash sets the command aside until an effect with [Effect.ThenUnstash]. If the actor's stash
// is full, the command becomes a dead letter.
func (Effects[S, E]) Stash() Effect[S, E] { return Effect[S, E]{plan: plan{verdict: stashed}} }

// Unhandled stores nothing, and reports the command as an unhandled message.
func (Effects[S, E]) Unhandled() Effect[S, E] { return Effect[S, E]{plan: plan{verdict: unhandled}} }

// Tag adds tags to all events of the effect, in addition to those of a [Tagger]. The tags may
// depend on the state and the command. On an [Effects.Delete], they replace the tags that the deletion
// would take over from the events. Those outlast the erasure, so replace them if they hold personal data.
//
//	return w.Persist(Deposited{10}).Tag(state.Region)
func (e Effect[S, E]) Tag(tags ...string) Effect[S, E] {
	e.plan.tag(tags)
	return e
}

// Then runs f on the actor's turn, after the events are stored; state includes them. It runs
// at most once, and never in a recovery. Chained side effects happen in their order.
func (e Effect[S, E]) Then(f func(ctx *actor.Context, state S)) Effect[S, E] {
	if f != nil {
		e.plan.add(typedAction, f, nil)
	}
	return e
}

// Reply returns e with an answer to the command, which is sent after the events are stored. Pass
// the current command as request, so that the compiler checks the type of the answer. If request
// isn't the current command, a warning is logged. The answer then becomes a dead letter if it may be
// meant for an earlier asker: in the cases that [actor.Reply] lists, or if e also answers the
// current command.
//
//	return persistence.Reply(w.Persist(Deposited{10}), command, Done{})
func Reply[S, E, R any](e Effect[S, E], request actor.Request[R], answer R) Effect[S, E] {
	e.plan.add(fixedReply, answer, request)
	return e
}

// ReplyWith is like [Reply], but computes the answer by calling f with the new state. f must be
// pure.
func ReplyWith[S, E, R any](e Effect[S, E], request actor.Request[R], f func(state S) R) Effect[S, E] {
	e.plan.add(computedReply, func(state S, _ Position) any { return f(state) }, request)
	return e
}

// ReplyAt is like [ReplyWith], but also passes f the position of the command's last event. With
// that position, the asker can wait until a projection has processed the events. f must be pure.
func ReplyAt[S, E, R any](e Effect[S, E], request actor.Request[R], f func(state S, at Position) R) Effect[S, E] {
	e.plan.add(computedReply, func(state S, at Position) any { return f(state, at) }, request)
	return e
}

// ThenStop stops the actor after the rest of the effect.
func (e Effect[S, E]) ThenStop() Effect[S, E] {
	e.plan.stop = true
	return e
}

// ThenUnstash returns the stashed commands to the mailbox after the rest of the effect. They are
// handled before the commands that are already waiting there.
func (e Effect[S, E]) ThenUnstash() Effect[S, E] {
	e.plan.unstash = true
	return e
}

// MapEffect converts e, the effect of an inner behaviour, to an effect of an outer behaviour that
// wraps it. The function state extracts the inner state from the outer state, and event converts an
// inner event to an outer event. Both must be pure.
func MapEffect[S, E, S2, E2 any](e Effect[S, E], state func(S2) S, event func(E) E2) Effect[S2, E2] {
	out := e.plan
	out.events, out.then = eventSlots(len(out.events)), slices.Clone(out.then)
	for i, boxed := range e.plan.events {
		inner, _ := boxed.(E) // a nil interface stays nil
		out.events[i] = event(inner)
	}
	for i, inner := range out.then {
		switch inner.kind {
		case typedAction:
			run := inner.value.(func(*actor.Context, S))
			out.then[i].value = func(ctx *actor.Context, s S2) { run(ctx, state(s)) }
		case computedReply:
			compute := inner.value.(func(S, Position) any)
			out.then[i].value = func(s S2, at Position) any { return compute(state(s), at) }
		}
	}
	return Effect[S2, E2]{plan: out}
}

// Events returns the events to store.
func (e Effect[S, E]) Events() []E { return unboxed[E](e.plan.events) }

// unboxed returns events with their static type; nil if there are none.
//
//go:noinline
func unboxed[E any](events []any) []E {
	if len(events) == 0 {
		return nil
	}
	typed := make([]E, len(events))
	for i, event := range events {
		typed[i], _ = event.(E) // a nil interface stays nil
	}
	return typed
}

// Tags returns the tags that [Effect.Tag] has added.
func (e Effect[S, E]) Tags() []string { return e.plan.copyOfTags() }

// Replies returns the effect's replies, computed for state as the state after the events. Functions
// given to [ReplyAt] receive the zero [Position]. Functions given to Then are not run.
func (e Effect[S, E]) Replies(state S) []any {
	return e.plan.replies(func(compute any) any { return compute.(func(S, Position) any)(state, Position{}) })
}

// Deletes reports whether the effect erases the actor's data; see [Effects.Delete].
func (e Effect[S, E]) Deletes() bool { return e.plan.deletes }

// Stops reports whether the effect stops the actor.
func (e Effect[S, E]) Stops() bool { return e.plan.stop }

// Stashes reports whether the command is stashed.
func (e Effect[S, E]) Stashes() bool { return e.plan.verdict == stashed }

// Unstashes reports whether the effect returns the stashed commands to the mailbox.
func (e Effect[S, E]) Unstashes() bool { return e.plan.unstash }

// IsUnhandled reports whether the behaviour didn't handle the command.
func (e Effect[S, E]) IsUnhandled() bool { return e.plan.verdict == unhandled }
