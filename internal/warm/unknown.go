package warm

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/wire"
)

// UnknownFields preserves the fields of an entity's state that a newer release of the program has
// written, and that the running release lacks. Decoding drops them, so they are added again to each
// encoding. The zero value preserves nothing. It isn't safe for concurrent use.
type UnknownFields struct {
	losses *Losses
	id     string
	// restored is the state with which the entity has started. It is nil once it has been searched.
	restored []byte
	original *fields.Original // the latest result of Keep, if that has unknown fields
	reported []fields.Path    // the fields whose loss has been counted
}

// UnknownFieldsOf returns the unknown fields of restored, the encoded state with which the entity id has
// started. The caller must not modify restored afterwards.
func UnknownFieldsOf(id string, restored []byte, losses *Losses) UnknownFields {
	return UnknownFields{losses: losses, id: id, restored: restored}
}

// Keep returns state, the entity's next encoding, with the unknown fields of the previous one. It drops the
// fields whose struct it can't recognise, and reports them to the losses. Without unknown fields, it returns
// state itself. The caller must modify neither state nor the result.
func (u *UnknownFields) Keep(state []byte) []byte {
	// If this release has written the same bytes, it knows all fields, and no search is needed.
	if u.restored != nil && !bytes.Equal(u.restored, state) {
		name, payload := Split(u.restored)
		u.original = nodeOf(u.losses.sys).layouts.Original(u.losses.sys.Registry(), name, payload)
	}
	u.restored = nil
	if u.original == nil {
		return state
	}
	name, payload := Split(state)
	var merged []byte
	var dropped []fields.Path
	sizeMax := SizeMax - len(name) - 2*binary.MaxVarintLen32 // the state also holds the name and two lengths
	err := isolated(func() error {
		merged, dropped = u.original.KeepOrDrop(scope(u.losses.sys), name, payload, sizeMax)
		return nil
	})
	if err != nil {
		u.losses.Add(UnknownField, 1, fmt.Errorf("entity %.100q has lost all unknown fields: %w", u.id, err))
		u.original = nil
		return state
	}
	u.report(dropped)
	if bytes.Equal(merged, payload) {
		u.original = nil
		return state
	}
	state = Join(name, merged)
	_, merged = Split(state) // the caller keeps state, so sharing its bytes saves memory
	u.original = u.original.Successor(payload, merged)
	return state
}

// report counts the entity if it has lost a field for the first time. A list may lose the same field with
// each element that is edited, and the metric counts states, not edits.
func (u *UnknownFields) report(dropped []fields.Path) {
	before := len(u.reported)
	for _, path := range dropped {
		u.reported = fields.Add(u.reported, path)
	}
	if added := u.reported[before:]; len(added) > 0 {
		u.losses.Add(UnknownField, 1, fmt.Errorf("entity %.100q has lost values of the fields %q", u.id, added))
	}
}

// Split returns the wire name and the payload of a result of [Encode]. Both are empty for a nil interface.
func Split(state []byte) (name string, payload []byte) {
	r := wire.NewReader(state)
	return r.String(), r.Bytes()
}

// Join reverses [Split].
func Join(name string, payload []byte) []byte {
	state := make([]byte, 0, len(name)+len(payload)+2*binary.MaxVarintLen32)
	return wire.AppendBytes(wire.AppendString(state, name), payload)
}
