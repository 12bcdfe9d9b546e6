package persistence

import (
	"bytes"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// A Decide that changes a durable state in place is harmless only if the command then stores that
// state. Otherwise the entity keeps the change in memory, and stores it with the next command. In a
// test, the entity therefore encodes its state before each Decide. Comparing the stored form lets a
// cache in a field that isn't stored change freely.

// maxCheckedBytes is the size of the largest stored state that is checked. The mistake shows in a small
// state too, whereas encoding a large one would take a thousand times as long as a query.
const maxCheckedBytes = 4 << 10

// decideInTest calls the Decide of a durable state, and checks the state if the effect stores none.
func (e *entity) decideInTest(ctx *actor.Context, c *command) {
	if !e.states.skipsCheck {
		if before, ok := e.encodeState(); ok && len(before.Payload) <= maxCheckedBytes {
			c.stateBefore = &before
		} else {
			e.states.skipCheck()
		}
	}
	c.plan = e.store.behaviour.decide(e.state)
	if len(c.plan.events) == 0 && !c.plan.deletes {
		e.checkStateUnchanged(ctx, c)
	}
}

// checkStateUnchanged fails the test if Decide has changed the state for c, a command that stores no
// new state. It does nothing in production.
func (e *entity) checkStateUnchanged(ctx *actor.Context, c *command) {
	mistakes, behaviour := e.store.counts.mistakes, reflect.TypeOf(e.store.hooks)
	if c.stateBefore == nil || mistakes.Seen(mistake.ChangedState, behaviour) || !e.stateDiffersFrom(*c.stateBefore) {
		return
	}
	mistakes.Fail(mistake.ChangedState, behaviour,
		"Decide of %v has changed the state of %q for the command %T, which stores no state, so the next command would store that change: "+
			"a state shares its maps, slices and pointers with its copies, so clone them before you change them, as with maps.Clone",
		behaviour, e.store.cfg.ID, ctx.Message())
}

// encodingTrials is how often a state must be encoded alike before its encoding counts as
// reproducible. The worst case is a map with two entries, whose order Go reverses only one time in
// eight.
const encodingTrials = 200

// stateDiffersFrom reports whether the state would no longer be stored as before. If that can't be
// determined, as when an encoder's result depends on the order of a map, it returns false.
func (e *entity) stateDiffersFrom(before Event) bool {
	after, ok := e.encodeState()
	if !ok || e.isSameState(before, after) {
		return false
	}
	for range encodingTrials {
		if again, ok := e.encodeState(); !ok || !e.isSameState(after, again) {
			return false
		}
	}
	return true
}

// isSameState reports whether two results of [entity.encodeState] have the same bytes, or at least
// decode to the same value.
func (e *entity) isSameState(a, b Event) bool {
	return a.Name == b.Name && bytes.Equal(a.Payload, b.Payload) || reflect.DeepEqual(e.decodeState(a), e.decodeState(b))
}

// encodeState returns the stored form of the entity's state. It ignores errors and panics of the
// encoder, which may never see this state in production, such as an initial state.
func (e *entity) encodeState() (stored Event, ok bool) {
	_ = guard("encode", func() {
		var err error
		stored.Name, stored.Payload, err = e.store.cfg.Adapters.appendTo(nil, e.store.sys.Scope(), reflect.ValueOf(e.state).Elem().Interface())
		ok = err == nil
	})
	return stored, ok
}

// decodeState reverses [entity.encodeState]. It returns nil if that fails.
func (e *entity) decodeState(stored Event) (decoded []any) {
	_ = guard("decode", func() {
		if values, err := e.store.cfg.Adapters.Decode(e.store.sys.Scope(), stored); err == nil {
			decoded = values
		}
	})
	return decoded
}
