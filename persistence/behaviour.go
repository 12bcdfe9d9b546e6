package persistence

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Behaviour defines an event-sourced actor by two pure functions over states S, commands C and
// events E. Package persistencetest tests a behaviour without an actor. A behaviour may also
// implement [Initializer], [Signaler], [Snapshotter] and [Tagger].
type Behaviour[S, C, E any] interface {
	// Decide returns the effect of a command in a state. It must not change the state.
	Decide(state S, command C) Effect[S, E]
	// Evolve returns the state after an event. Its result must depend only on its
	// arguments, because recoveries repeat it years later. It must not fail for any event
	// that was ever stored. It may change the given state and return it.
	Evolve(state S, event E) S
}

// Initializer is a [Behaviour] whose first state is not the zero S.
type Initializer[S any] interface {
	// InitialState returns the state before the first event. Every recovery calls it.
	InitialState() S
}

// Signaler is a [Behaviour] that receives signals: [RecoveryCompleted], [SnapshotSaved],
// [SnapshotFailed], and those of the runtime, such as actor.Terminated. To store an event
// because of a signal, send a command to the actor itself.
type Signaler[S any] interface {
	// Signal handles a signal on the actor's turn. It must not change the state.
	Signal(ctx *actor.Context, state S, signal any)
}

// Tagger is a [Behaviour] that tags its events, so that readers can select them.
type Tagger[E any] interface {
	// Tags returns the tags to store with an event. It must be pure. For tags that depend on the
	// state, see [Effect.Tag].
	Tags(event E) []string
}

// Snapshotter is a [Behaviour] that chooses when to save snapshots, in addition to those of
// Config.SnapshotEvery. For example, it may request one when an order is complete, because the
// state hardly changes afterwards. It requires Config.Snapshots.
type Snapshotter[S, E any] interface {
	// SnapshotAfter reports whether to save a snapshot after event. state includes all events of
	// the command, and a command causes at most one snapshot. SnapshotAfter must be pure.
	SnapshotAfter(state S, event E) bool
}

// RecoveryCompleted signals that the state is restored. It arrives before the first command.
type RecoveryCompleted struct {
	// Seq is the sequence number of the last event that the recovered state reflects, or 0 for a
	// new id. With Config.SkipRecovery, it is the sequence number of the last stored event.
	Seq uint64
	// Snapshot is the sequence number of the snapshot that the recovery started from, or 0 if it
	// used none.
	Snapshot uint64
}

// SnapshotSaved signals that a snapshot is stored, and that the snapshots and events it
// replaces are deleted. An actor that has stopped or restarted by then receives no signal.
type SnapshotSaved struct {
	// Seq is the number of the last event in the snapshot.
	Seq uint64
}

// SnapshotFailed signals that a snapshot couldn't be stored or wouldn't restore the state, or that the
// data it replaces couldn't be deleted. Nothing is lost, and the next snapshot is made when it is due.
type SnapshotFailed struct {
	// Seq is the number of the last event in the snapshot.
	Seq uint64
	// Err is the cause of the failure.
	Err error
}

// Stored is published (actor.Subscribe) when the events of a command are stored, if
// [Config.Publish] is set. E is the behaviour's event type. Only subscribers in the same process
// receive it, and they may miss events; use a projection to process every event.
type Stored[E any] struct {
	// ID is the persistence id.
	ID string
	// Seq is the sequence number of the last event that the command has stored.
	Seq uint64
	// Events are the stored events, as they were passed to Evolve. Subscribers must not modify
	// them. An empty slice means that the actor has deleted its data.
	Events []E
}

// Failed is published (actor.Subscribe) when an event-sourced actor fails with an [*Error]: its
// store has failed, its state can't be recovered, or Evolve has panicked. If Err wraps [ErrFenced],
// the actor was replaced as the owner of its id and has stopped.
type Failed struct {
	// ID is the persistence id.
	ID string
	// Ref is the actor that failed.
	Ref actor.PID
	// Err is the *Error with which the actor failed.
	Err error
}

// Error is the failure of an event-sourced actor.
type Error struct {
	// ID is the persistence id.
	ID string
	// Step is the step that failed: "recovery", "persist", "verify" or "snapshot".
	Step string
	// Seq is the number of the last event in the actor's state.
	Seq uint64
	// Err is the cause. If it comes from the store, it wraps one of the errors of this
	// package.
	Err error
}

// Error names the step, the id and the cause.
func (e *Error) Error() string {
	return fmt.Sprintf("%s of %s at event %d: %v", e.Step, wire.Excerpt(e.ID), e.Seq, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// EndsIncarnation tells supervisors that the state in memory may differ from the stored
// one, so the actor is never resumed; see actor.Supervise.
func (e *Error) EndsIncarnation() {}
