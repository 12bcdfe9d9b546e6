package warm

import (
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Versioned is the state of an entity with its relation to a [Store], as it travels in copies and hand-offs.
// The other fields are encoded behind the state, where [Decode] ignores them.
type Versioned struct {
	State []byte // nil if the entity has none, as after sharding.Delete
	// HasVersion is false for a state from a host without a store that has started the entity cold. The
	// remaining fields are then zero.
	HasVersion bool
	Version    string // the stored version that State continues
	IsSaved    bool   // whether that version is State
	Erases     bool   // see [Write]
}

// noName stands in the place of the wire name of a state that has none, because a copy must not begin with a
// zero byte. Its payload is the state: nothing, or the encoding of a nil interface.
const noName = "troupe.sharding.NoState"

// The flags that follow the state.
const (
	flagSaved = 1 << iota
	flagErases
)

// Encode returns the state followed by its version.
func (v Versioned) Encode() []byte {
	if !v.HasVersion {
		return v.State
	}
	state := v.State
	if len(state) <= 1 {
		state = wire.AppendBytes(wire.AppendString(nil, noName), state)
	}
	var flags byte
	if v.IsSaved {
		flags |= flagSaved
	}
	if v.Erases {
		flags |= flagErases
	}
	return slices.Concat(state, wire.AppendString([]byte{flags}, v.Version))
}

// SplitVersion reverses [Versioned.Encode]. The result shares the bytes of encoded.
func SplitVersion(encoded []byte) Versioned {
	r := wire.NewReader(encoded)
	name, payload := r.Bytes(), r.Bytes()
	end := len(encoded) - r.Len()
	if r.Err() != nil || r.Len() == 0 {
		return Versioned{State: encoded}
	}
	flags, version := r.Byte(), r.String()
	if r.Err() != nil {
		return Versioned{State: encoded}
	}
	v := Versioned{State: encoded[:end:end], HasVersion: true, Version: version, IsSaved: flags&flagSaved != 0, Erases: flags&flagErases != 0}
	switch {
	case string(name) != noName:
	case len(payload) == 0:
		v.State = nil
	default:
		v.State = payload
	}
	return v
}

// Continue encodes a later state of the same entity, on a host without a store. The version tells the next host
// with a store that this state continues the stored one, and may replace it.
func (v Versioned) Continue(state []byte) []byte {
	v.State, v.IsSaved = state, false
	return v.Encode()
}
