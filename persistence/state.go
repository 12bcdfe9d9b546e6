package persistence

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// StateBehaviour defines a durable state: an actor that stores its whole state at each change,
// instead of events. It is a pure function over states S and commands C. It may also implement
// [Initializer], [Signaler] and [Tagger].
type StateBehaviour[S, C any] interface {
	// Decide returns the effect of a command in a state. It must not change the state, not
	// even through a map, a pointer or a slice in it. If it then stores nothing, the next command
	// stores the change; the test kits report that for states of up to 4 KiB.
	Decide(state S, command C) Effect[S, S]
}

// StateEffects provides the effect constructors for a [StateBehaviour]. Embed it in the behaviour,
// so that Decide can write
//
//	return persistence.Reply(b.Persist(next), command, Done{})
type StateEffects[S any] struct{ Effects[S, S] }

// Persist stores next in place of the current state.
func (StateEffects[S]) Persist(next S) Effect[S, S] {
	return Effect[S, S]{plan: plan{events: []any{next}}}
}

// Deleted is the event that readers of a journal receive when an actor has deleted its data; see
// [Effects.Delete]. It has the tags of the deleted events, so that readers that filter by tag receive it
// too, unless the deleting effect has tags of its own. If there are more than [TagsMax], a deletion stores
// several such events.
type Deleted struct{}

// DeletedName is the name under which a [Deleted] event is stored.
const DeletedName = "troupe.persistence.Deleted.v1"

// NewState returns a durable-state actor, which stores its whole state at each change, for
// actor.SpawnTyped, a shard or a singleton. The documentation of [New] applies, with states in
// place of events. The [Journal] keeps only the last few states, and those that a projection hasn't
// handled yet. Other readers of a [ReadJournal] may miss intermediate ones. The actor saves no snapshots.
//
// # Keys
//
// A state that a newer release has stored may contain unknown fields, which this release's types
// lack. When the state is stored again, each unknown field is copied to the struct that has the
// same key as before. A struct's key is the values of its fields with the tag `troupe:"key"`. If
// that tag is on a field named _, the key is the struct's location in the state. Otherwise it is
// the struct's id field, such as ID, UUID, Key, SKU, or TaskID in a Task. A command fails with
// [ErrUnavailable] if it may have changed or moved a struct that has unknown fields and no key.
//
//   - The whole state needs no key. If it has unknown fields, a command that sets it to its zero or
//     initial value fails, because it may or may not mean to clear them. [Effects.Delete] clears them.
//   - A key that is unique in the state identifies a struct wherever it moves. Otherwise it
//     identifies the struct within its field, list or map, and a move may fail.
//   - An empty key counts as no key. The number 0 is a key only in a tagged field.
//   - If tagged key fields change, the struct is replaced, together with all structs in it. The
//     command fails instead if a part of it reappears unchanged, and so may have moved.
//   - An id field isn't declared to be constant. So a command fails if the other values of a changed
//     struct reappear under another id, as when ids are renumbered.
//   - A location is a field or a map key, and never an index in a list. Locations, and keys that
//     aren't unique, are relative to the enclosing struct. If that has no key, it must not be in a
//     list, and its own values must stay unchanged.
//   - If a struct that is a map key has an unknown field, the state can't be stored.
//   - A state of another registered type starts without unknown fields. Unknown fields aren't kept
//     inside types that encode themselves, or inside structs with as_array.
func NewState[S, C any](behaviour StateBehaviour[S, C], cfg Config[S]) actor.Receiver[C] {
	a := &eventSourced[S, C, S]{behaviour: stateful[S, C]{behaviour}}
	a.entity.init((*settings)(&cfg), a, behaviour, true)
	return a
}

// stateful adapts a [StateBehaviour] to a [Behaviour] in which each event is the whole next state.
type stateful[S, C any] struct{ StateBehaviour[S, C] }

func (stateful[S, C]) Evolve(_, next S) S { return next }

// staleMax is the number of outdated states that may accumulate in the journal before they are
// deleted, so that not every write needs a deletion.
const staleMax = 16

// storedState describes the last stored durable state, so that it can be stored again with the same
// tags. The zero value means that there is no state, or that it was deleted.
type storedState struct {
	exists bool
	tags   []string
}

// repeatedTags returns the tags for storing the state again. It omits the trace tag, which belongs
// to the earlier command.
func (s storedState) repeatedTags() []string {
	return slices.DeleteFunc(slices.Clone(s.tags), func(tag string) bool { return strings.HasPrefix(tag, traceTag) })
}

// wholeStates is the component of an [entity] that preserves the unknown fields of a durable state,
// and deletes the state's outdated versions. It does nothing for event-sourced entities.
type wholeStates struct {
	store    *storage
	original *fields.Original // the stored state, if it has fields that this release lacks
	dropped  uint64           // sequence number up to which outdated states are deleted
	last     storedState
	dropping bool // whether a background deletion of outdated states is running
	// skipsCheck is set if the current state is too large for the check of state_check.go, or can't be
	// encoded.
	skipsCheck bool
}

// skipCheck turns the check of state_check.go off until the next state is stored.
func (w *wholeStates) skipCheck() { w.skipsCheck = true }

// keepUnknown returns the payload of the next durable state, with the unknown fields of the stored
// state. A state of another registered type starts without them. isRepeated is set if the entity stores
// its state again for its own bookkeeping, without the command's asking for that.
func (w *wholeStates) keepUnknown(ctx *actor.Context, name string, payload []byte, isRepeated bool) ([]byte, error) {
	var initial func() []byte
	if !isRepeated {
		initial = func() []byte { return w.encodedInitial(name) }
	}
	merged, dropped, err := w.store.withUnknown(w.original, name, payload, initial)
	w.store.logFields(ctx, zerolog.WarnLevel, dropped, droppedMessage)
	return merged, err
}

// withUnknown is [fields.Original.KeepOrRefuse], with the journal's size limit and the error for a command.
func (s *storage) withUnknown(original *fields.Original, name string, payload []byte, initial func() []byte) ([]byte, []fields.Path, error) {
	merged, dropped, err := original.KeepOrRefuse(s.sys.Scope(), name, payload, PayloadMax, initial)
	// Report a temporary error: a release that knows the fields can handle the command, so a feed
	// must redeliver the record instead of rejecting it.
	if err != nil {
		return nil, nil, fmt.Errorf("%w: the stored state has fields that this release lacks: %w; %s", ErrUnavailable, err, unknownHelp)
	}
	return merged, dropped, nil
}

// encodedInitial returns the payload of the behaviour's first state, or nil if that can't be stored under
// the wire name name.
func (w *wholeStates) encodedInitial(name string) []byte {
	state := reflect.ValueOf(w.store.behaviour.initialState()).Elem().Interface()
	storedAs, payload, err := w.store.cfg.Adapters.Encode(w.store.sys.Scope(), state)
	if err != nil || storedAs != name {
		return nil
	}
	return payload
}

// apply is called with the events of a command. It remembers the new state's tags and unknown fields.
func (w *wholeStates) apply(stored []Event) {
	if !w.store.durableState {
		return
	}
	last := &stored[len(stored)-1]
	w.last = storedState{last.Name != journals.HandledName, last.Tags}
	w.skipsCheck = len(last.Payload) > maxCheckedBytes
	if w.original != nil {
		w.original = w.store.originalOf(last)
	}
}

// dropOutdated is called with the newest stored events that a recovery needs. It deletes the states
// before them once staleMax events have accumulated.
func (w *wholeStates) dropOutdated(ctx *actor.Context, stored []Event) {
	if w.store.durableState && !w.dropping && stored[0].Seq > 1 && stored[len(stored)-1].Seq >= w.dropped+staleMax {
		w.drop(ctx, stored[0].Seq-1)
	}
}

// applyDeletion forgets the stored state after the entity has erased its data up to the sequence
// number to.
func (w *wholeStates) applyDeletion(to uint64) {
	w.original, w.last, w.dropped, w.skipsCheck = nil, storedState{}, to, false
}

// drop deletes the outdated states up to the sequence number to, in the background.
func (w *wholeStates) drop(ctx *actor.Context, to uint64) {
	w.dropping = true
	cleanUp(ctx, w.store, cleanUpKey{kind: historyCleanUp}, w.store.droppingOutdated(to), func(_ any, err error) {
		w.dropping = false
		if err != nil { // the next deletion covers these too
			ctx.Log().Debug().Str("id", w.store.cfg.ID).Err(err).Msg("earlier states not deleted")
			return
		}
		w.dropped = to
	})
}

// droppingOutdated returns the clean-up that deletes the outdated states up to the sequence number to, once
// their readers have handled them.
func (s *storage) droppingOutdated(to uint64) func(context.Context) (any, error) {
	cfg, deletion := s.cfg, s.deletion(to, false)
	return timed(s, func(l *idleTimeout) (any, error) {
		return nil, cfg.deleteWhenRead(l, deletion, func(l *idleTimeout) error {
			return cfg.Journal.DeleteTo(scan.Superseded(l), cfg.ID, cfg.Epoch, to)
		})
	})
}
