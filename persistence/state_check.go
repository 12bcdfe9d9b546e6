package persistence

import (
	"bytes"
	"reflect"

	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// decideInTest calls the Decide of a durable state, and fails the test if Decide changes the state
// without storing it. The entity would keep that change in memory, and store it with the next
// command, although the command that made it was refused.
//
// Only the stored form of the state is compared, so a cache in a field that isn't stored may change.
func (e *entity) decideInTest() plan {
	before, encodable := e.encodeState()
	p := e.store.behaviour.decide(e.state)
	if encodable && len(p.events) == 0 && !p.deletes && e.stateDiffersFrom(before) {
		e.store.counts.mistakes.Fail(mistake.ChangedState, reflect.TypeOf(e.store.hooks),
			"Decide of %T has changed the state of %q for the command %T, but hasn't persisted it, so the next command would store that change: "+
				"a state shares its maps, slices and pointers with its copies, so clone them before you change them, as with maps.Clone",
			e.store.hooks, e.store.cfg.ID, e.currentCommand().Interface())
	}
	return p
}

// stateDiffersFrom reports whether the state would no longer be stored as before. If that can't be
// determined, it returns false.
func (e *entity) stateDiffersFrom(before Event) bool {
	after, encodable := e.encodeState()
	if !encodable || after.Name == before.Name && bytes.Equal(after.Payload, before.Payload) {
		return false
	}
	// Equal states may have different bytes, as when an encoder iterates over a map, so the decoded
	// values decide. Some of those aren't even equal to themselves, such as NaN.
	again, _ := e.encodeState()
	old, current := e.decodeState(before), e.decodeState(after)
	return old != nil && current != nil && reflect.DeepEqual(current, e.decodeState(again)) && !reflect.DeepEqual(old, current)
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
