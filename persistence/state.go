package persistence

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/fields"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// StateBehaviour is an actor whose state is stored whole, without its history, as a pure
// function over states S and commands C. It may also implement [Initializer], [Signaler]
// and [Tagger].
type StateBehaviour[S, C any] interface {
	// Decide returns the effect of a command in a state. It must not change the state, not
	// even through a pointer or a slice in it.
	Decide(state S, command C) Effect[S, S]
}

// StateEffects makes the effects of a [StateBehaviour]. Embed it in the behaviour, so that
// Decide reads
//
//	return persistence.Reply(b.Persist(next), command, Done{})
type StateEffects[S any] struct{ Effects[S, S] }

// Persist stores next in place of the current state.
func (StateEffects[S]) Persist(next S) Effect[S, S] {
	return Effect[S, S]{plan: plan{events: []any{next}}}
}

// Deleted is the event that readers of a journal get when an actor has deleted its data, see
// [Effects.Delete]. Those who select events by a tag get it only if the effect has that tag, see
// [Effect.Tag].
type Deleted struct{}

// DeletedName is the name of the event that stands for a [Deleted].
const DeletedName = "troupe.persistence.Deleted.v1"

// NewState returns an actor whose state is stored whole whenever it changes: a receiver of
// commands C for actor.SpawnTyped, a shard or a singleton. Everything that [New] says
// applies, with states in place of events. The store is a [Journal], which keeps the last
// few states; readers of a [ReadJournal] see the changes, but may miss some in between. The
// actor takes no snapshots.
//
// # Keys
//
// A stored field that this release lacks stays with the struct that has the same key: the values of its fields with the tag
// `troupe:"key"`, its place if the tag is on a field named _, or else its key in a map.
//
//   - Key fields that are unique in the state identify a struct wherever it moves. Otherwise they identify the struct within its
//     list or map. A command that changes several structs with one key may fail with [ErrUnavailable].
//   - An empty key counts as no key. The number 0 is a key, unless several structs of one list or map have it.
//   - If key fields change, the struct and all structs in it lose their unknown fields.
//   - Places and map keys are relative to the enclosing struct, which needs its own key. A position in a list is no place.
//   - A state of another registered type starts without unknown fields. They aren't kept inside types that encode
//     themselves, inside structs with as_array, or in map keys.
func NewState[S, C any](behaviour StateBehaviour[S, C], cfg Config[S]) actor.Receiver[C] {
	a := &eventSourced[S, C, S]{behaviour: stateful[S, C]{behaviour}}
	a.entity.init((*settings)(&cfg), a, behaviour, true)
	return a
}

// stateful is a behaviour whose events are whole states.
type stateful[S, C any] struct{ StateBehaviour[S, C] }

func (stateful[S, C]) Evolve(_, next S) S { return next }

// staleMax is how many earlier states stay in the journal, so that not every write needs a
// deletion.
const staleMax = 16

// storedState is what it takes to store a durable state again. The zero value says that there is no state, or that it is deleted.
type storedState struct {
	exists bool
	tags   []string
}

// repeatedTags returns the tags without the trace, which belongs to the command.
func (s storedState) repeatedTags() []string {
	return slices.DeleteFunc(slices.Clone(s.tags), func(tag string) bool { return strings.HasPrefix(tag, traceTag) })
}

// wholeStates is the part of an [entity] that looks after a durable state. It does nothing for other entities.
type wholeStates struct {
	store    *storage
	original *Event // the stored state, if it has fields that this release lacks
	dropped  uint64 // the states up to this event are deleted
	last     storedState
	dropping bool // earlier states are being deleted
}

// keepUnknown returns the payload of the next durable state, with the unknown fields of the stored state. A state
// of another registered type starts without them.
func (w *wholeStates) keepUnknown(ctx *actor.Context, name string, payload []byte) ([]byte, error) {
	if w.original == nil {
		return payload, nil
	}
	sys := w.store.sys
	if t, err := sys.Registry().Named(w.original.Name); err != nil || t.Name() != name {
		return payload, nil
	}
	payload, report, err := w.store.counts.layouts.Keep(sys.Scope(), name, w.original.Payload, payload, PayloadMax)
	if errors.Is(err, fields.ErrAmbiguous) {
		err = fmt.Errorf("%w; %s", err, keyHelp)
	}
	if err != nil { // a release with the fields accepts the command, so a feed must repeat the record instead of rejecting it
		return nil, fmt.Errorf("%w: the stored state has fields that this release lacks: %w; %s", ErrUnavailable, err, unknownHelp)
	}
	w.store.logFields(ctx, zerolog.WarnLevel, report.Dropped, droppedMessage)
	w.store.logGuesses(ctx, report.Guessed)
	return payload, nil
}

// apply notes the unknown fields that a stored append has kept, and deletes earlier states when there are enough of them.
func (w *wholeStates) apply(ctx *actor.Context, stored []Event) {
	if !w.store.durableState {
		return
	}
	last := &stored[len(stored)-1]
	w.last = storedState{last.Name != HandledName, last.Tags}
	if w.original != nil {
		w.original = w.store.ifUnknownFields(last)
	}
	if !w.dropping && last.Seq >= w.dropped+staleMax {
		w.drop(ctx, stored[0].Seq-1)
	}
}

// applyDeletion forgets the states up to an event.
func (w *wholeStates) applyDeletion(to uint64) {
	w.original, w.last, w.dropped = nil, storedState{}, to
}

// drop deletes the events up to a number in the background.
func (w *wholeStates) drop(ctx *actor.Context, to uint64) {
	w.dropping = true
	cfg, deletion := w.store.cfg, w.store.deletion(to, false)
	work := timed(w.store, func(l *idleTimeout) (any, error) {
		return nil, cfg.whenRead(l, deletion, func(l *idleTimeout) error {
			return cfg.Journal.DeleteTo(scan.Superseded(l), cfg.ID, cfg.Epoch, to)
		})
	})
	actor.Go(ctx, work, func(_ any, err error) {
		w.dropping = false
		if err != nil { // the next deletion covers these too
			ctx.Log().Debug().Str("id", cfg.ID).Err(err).Msg("earlier states not deleted")
			return
		}
		w.dropped = to
	})
}
