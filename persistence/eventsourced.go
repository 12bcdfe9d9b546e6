package persistence

import (
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/persistence/internal/initial"
)

// New returns an event-sourced actor for actor.SpawnTyped, a shard or a singleton. Call it in the
// factory, once for each start.
//
// The actor recovers first. Commands wait during the recovery and during each write. Failures of
// the store are of type [*Error], and are published as [Failed]:
//
//   - If a recovery fails, the start has failed: the actor stops, or tries again if it has a
//     backoff.
//   - If a write fails or is in doubt, the actor fails, and the sender of the command receives an
//     actor.Failure. The actor then restarts and recovers, even if its supervisor decides to resume
//     it.
//   - If the actor was replaced as the owner of its id, it stops, whatever its supervisor decides.
//
// If the events of a command can't be encoded, can't be decoded again or are too large, the sender
// receives an actor.Failure and the actor keeps running. Evolve receives each event as decoded from
// its stored form.
//
// The event types must be registered in the system's registry, and so must the state type if
// snapshots are used. If a type isn't registered, or cfg is invalid, the actor stops at its start
// even if it has a backoff, and its callers receive the cause.
func New[S, C, E any](behaviour Behaviour[S, C, E], cfg Config[S]) actor.Receiver[C] {
	a := &eventSourced[S, C, E]{behaviour: behaviour}
	a.entity.init((*settings)(&cfg), a, behaviour, false)
	return a
}

// statePointer is a *S, where S is the state of a behaviour. Unlike an S, a pointer fits an
// interface without an allocation.
type statePointer any

// typedBehaviour gives the non-generic [entity] the operations that depend on a behaviour's state,
// command and event types. The methods that use the current command or take an *actor.Context must
// run on the actor's turn; the others may be called from any goroutine.
type typedBehaviour interface {
	// commandVariable returns a pointer to the command that is being received.
	commandVariable() any
	decide(state statePointer) plan

	initialState() statePointer
	copyState(state statePointer) statePointer
	// asState returns a pointer to a copy of value, if value is a state.
	asState(value any) (statePointer, bool)
	isEvent(value any) bool
	isCommand(value any) bool
	// evolve replaces the state by the state after an event.
	evolve(state statePointer, event any)

	// compute calls value, the function of a [computedReply], and returns the reply.
	compute(value any, state statePointer, at Position) any
	// run calls value, a function that was passed to [Effect.Then].
	run(ctx *actor.Context, value any, state statePointer)
	// stored returns the [Stored] notification to publish for events.
	stored(id string, seq uint64, events []any) any

	// tags, snapshotAfter and signal call the behaviour's [Tagger], [Snapshotter] and [Signaler]
	// methods, if it has them.
	tags(event any) []string
	snapshotAfter(state statePointer, events []any) bool
	signal(ctx *actor.Context, state statePointer, sig any) (implemented bool)

	signature() signature
	optionalMethods() []mistake.Hook
}

// signature describes the types of a behaviour, for the checks that run when an actor starts.
type signature struct {
	state, event reflect.Type
	snapshotter  bool // the behaviour is a Snapshotter
}

// eventSourced adapts a behaviour to an [entity], which does the work. A program compiles these
// methods for each of its behaviours, so they only convert between types. They allocate nothing but
// new states.
type eventSourced[S, C, E any] struct {
	entity    entity
	behaviour Behaviour[S, C, E]
	command   C // command being handled; kept here to avoid boxing it
}

// PreStart begins the recovery.
func (a *eventSourced[S, C, E]) PreStart(ctx *actor.Context) error { return a.entity.start(ctx) }

// PostStop releases the claim on the persistence id if the entity has no events, so that the store
// can forget the id.
func (a *eventSourced[S, C, E]) PostStop(*actor.Context) { a.entity.stop() }

// Receive passes command to the non-generic [entity], which handles it.
func (a *eventSourced[S, C, E]) Receive(ctx *actor.Context, command C) {
	var none C
	a.command = command
	a.entity.receive(ctx)
	a.command = none
}

// Signal passes the signals of the runtime to the behaviour.
func (a *eventSourced[S, C, E]) Signal(ctx *actor.Context, sig any) { a.entity.runtimeSignal(ctx, sig) }

// Durability tells sharding whether the entity's state is recoverable, so that the entity may be
// passivated to free memory.
func (a *eventSourced[S, C, E]) Durability() lifecycle.Durability { return a.entity.durability() }

// Behaviour returns the user's behaviour, for tools that name the actor after it.
func (a *eventSourced[S, C, E]) Behaviour() any { return a.entity.store.hooks }

// NewCursor implements [states.Persistent].
func (a *eventSourced[S, C, E]) NewCursor(sys *actor.System) states.Cursor {
	return a.entity.store.newCursor(sys)
}

// SavedStates returns the store for troupe.InDatabase. initial returns the state from an entity's factory.
func (a *eventSourced[S, C, E]) SavedStates(sys *actor.System, initial func(entityID string) warm.State) warm.Store {
	return a.entity.store.newSavedStates(sys, initial)
}

// CheckSnapshotType implements [states.SnapshotChecker].
func (a *eventSourced[S, C, E]) CheckSnapshotType(sys *actor.System, state reflect.Type) error {
	return a.entity.store.checkSnapshotTypeIn(sys, state)
}

// Treatment lets the record of stored fields find the types that only the adapters read.
func (a *eventSourced[S, C, E]) Treatment(t *codec.Type) (isAdapted, isDropped bool) {
	return a.entity.store.cfg.Adapters.treatment(t)
}

func (a *eventSourced[S, C, E]) commandVariable() any { return &a.command }

func (a *eventSourced[S, C, E]) decide(state statePointer) plan {
	return a.behaviour.Decide(*state.(*S), a.command).plan
}

func (a *eventSourced[S, C, E]) initialState() statePointer {
	return new(initial.State[S](a.entity.store.hooks))
}

func (*eventSourced[S, C, E]) copyState(state statePointer) statePointer { return new(*state.(*S)) }

func (*eventSourced[S, C, E]) asState(value any) (statePointer, bool) {
	state, ok := value.(S)
	return &state, ok
}

func (*eventSourced[S, C, E]) isEvent(value any) bool {
	_, ok := value.(E)
	return ok
}

func (*eventSourced[S, C, E]) isCommand(value any) bool {
	_, ok := value.(C)
	return ok
}

func (a *eventSourced[S, C, E]) evolve(state statePointer, event any) {
	s := state.(*S)
	*s = a.behaviour.Evolve(*s, event.(E))
}

func (*eventSourced[S, C, E]) compute(value any, state statePointer, at Position) any {
	return value.(func(S, Position) any)(*state.(*S), at)
}

func (*eventSourced[S, C, E]) run(ctx *actor.Context, value any, state statePointer) {
	value.(func(*actor.Context, S))(ctx, *state.(*S))
}

func (*eventSourced[S, C, E]) stored(id string, seq uint64, events []any) any {
	return Stored[E]{id, seq, unboxed[E](events)}
}

func (a *eventSourced[S, C, E]) tags(event any) []string {
	if tagger, ok := a.entity.store.hooks.(Tagger[E]); ok {
		return tagger.Tags(event.(E))
	}
	return nil
}

func (a *eventSourced[S, C, E]) snapshotAfter(state statePointer, events []any) bool {
	if s, ok := a.entity.store.hooks.(Snapshotter[S, E]); ok {
		for _, event := range events {
			if s.SnapshotAfter(*state.(*S), event.(E)) {
				return true
			}
		}
	}
	return false
}

func (a *eventSourced[S, C, E]) signal(ctx *actor.Context, state statePointer, sig any) bool {
	signaler, ok := a.entity.store.hooks.(Signaler[S])
	if !ok {
		return false
	}
	var s S // signals during the recovery see the zero state
	if state != nil {
		s = *state.(*S)
	}
	signaler.Signal(ctx, s, sig)
	return true
}

func (a *eventSourced[S, C, E]) signature() signature {
	_, snapshotter := a.entity.store.hooks.(Snapshotter[S, E])
	return signatureOf((*S)(nil), (*E)(nil), snapshotter)
}

//go:noinline
func signatureOf(statePointer, eventPointer any, snapshotter bool) signature {
	return signature{reflect.TypeOf(statePointer).Elem(), reflect.TypeOf(eventPointer).Elem(), snapshotter}
}

func (*eventSourced[S, C, E]) optionalMethods() []mistake.Hook {
	return []mistake.Hook{
		mistake.HookOf[Initializer[S]]("InitialState", findInitialState),
		mistake.HookOf[Signaler[S]]("Signal", findSignal),
		mistake.HookOf[Tagger[E]]("Tags", findTags),
		mistake.HookOf[Snapshotter[S, E]]("SnapshotAfter", findSnapshotAfter),
	}
}
