package persistence

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/warm"
)

// Preparer implements [warm.Store].
func (s *savedStates) Preparer(id string, restored []byte, losses *warm.Losses) warm.Preparer {
	return (&preparer{of: s, entityID: id, losses: losses, restored: restored}).prepare
}

// preparer applies to the states of one saved entity the checks that a durable state passes before its
// append. Its results are exactly what the journal stores.
type preparer struct {
	of       *savedStates
	entityID string
	losses   *warm.Losses
	// restored is the state with which the entity has started. It is searched for unknown fields at the first
	// change, and is nil from then on.
	restored []byte
	original *fields.Original // the latest state, if it has unknown fields
	initial  []byte           // the encoded state from the entity's factory; nil until it is needed
}

var errNilState = fmt.Errorf("%w: the state is nil: call sharding.Delete to remove a state", ErrInvalid)

func (p *preparer) prepare(state []byte) ([]byte, error) {
	next, err := p.next(state)
	if errors.Is(err, fields.ErrReset) {
		err = fmt.Errorf("%w (in an actor with Receive, that effect is sharding.Delete)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("the state of %.100q isn't stored: %w", p.entityID, err)
	}
	return next, nil
}

// next returns the stored form of state. After an error, p still describes the previous state.
func (p *preparer) next(state []byte) ([]byte, error) {
	store := p.of.shared
	name, payload := warm.Split(state)
	if name == "" {
		return nil, errNilState
	}
	if p.restored != nil {
		name, payload := warm.Split(p.restored)
		p.original, p.restored = store.originalOf(&Event{Name: name, Payload: payload}), nil
	}
	if p.original != nil {
		// Otherwise a state that is too large by itself would get the temporary error for unknown fields.
		if err := p.check(name, payload); err != nil {
			return nil, err
		}
	}
	payload, dropped, err := store.withUnknown(p.original, name, payload, p.initialPayload)
	if err != nil {
		return nil, err
	}
	state = warm.Join(name, store.marked(name, payload))
	_, payload = warm.Split(state) // the caller keeps state, so sharing its bytes saves memory
	if err := p.check(name, payload); err != nil {
		return nil, err
	}
	if len(dropped) > 0 {
		p.losses.Add(warm.UnknownField, 1, fmt.Errorf("entity %.100q has lost the fields %q, which date from before it was saved, "+
			"or from before Troupe 0.5", p.entityID, dropped))
	}
	if p.original != nil {
		p.original = store.originalOf(&Event{Name: name, Payload: payload})
	}
	return state, nil
}

// check returns an error if the journal would refuse a state, or if a load couldn't decode it. Unlike the
// decoding of a copy, that of a stored state has the size limit of its type.
func (p *preparer) check(name string, payload []byte) error {
	store, events := p.of.shared, []Event{{Seq: 1, Name: name, Payload: payload}}
	if _, err := store.readEvents(nil, &events[0]); err != nil {
		return fmt.Errorf("it could not be read again: %w", err)
	}
	// The id only appears in errors. Package troupe has already refused an entity whose id is invalid.
	err := CheckAppend(p.entityID, events)
	if err == nil && store.checker != nil {
		err = store.checker.CheckAppendLimits(p.entityID, events)
	}
	return badData(err)
}

// initialPayload returns the payload of the state with which the entity's factory begins, or nil.
func (p *preparer) initialPayload() []byte {
	if p.initial == nil {
		p.initial, _ = warm.Encode(p.of.shared.sys, p.of.initial(p.entityID)) // no stored state equals one that can't be encoded
	}
	_, payload := warm.Split(p.initial)
	return payload
}
