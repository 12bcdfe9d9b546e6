package host

import (
	"bytes"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages with which the next host of a shard fetches the states of its entities. Package sharding
// registers them. They are sent only if the coordinator has named a former host with states.
type (
	// GetStates asks the region that has hosted a shard under Epoch.
	GetStates struct {
		Shard uint32
		Epoch actor.Epoch
		// AcceptsParts is set unless the sender runs release 0.10.
		AcceptsParts bool
	}
	// States answers GetStates, after the shard's backlog and each [StatesPart] have arrived.
	States struct {
		// Token is the token of the shard's own lease; 0 if it has none.
		Token lease.Token
		// ByID holds the encoded state of each entity if one of the hosts runs release 0.10. It is
		// empty otherwise.
		ByID map[string][]byte
	}
	// StatesPart carries states to the inbox of a shard's next host, ahead of the answer to a
	// [GetStates] or a [Collect].
	StatesPart struct {
		Shard uint32
		// Epoch is the epoch of the former host's grant, and Token that grant's States.Token.
		Epoch actor.Epoch
		Token lease.Token
		// Lingered is set if the part precedes the answer to a Collect.
		Lingered bool
		Part     warm.Part
	}
)

// appendAcceptsParts appends the last field of a request for states, which release 0.10 ignores.
func appendAcceptsParts(b []byte, accepts bool) []byte {
	if accepts {
		return append(b, 1)
	}
	return b
}

// readAcceptsParts reverses appendAcceptsParts.
func readAcceptsParts(r *wire.Reader) bool { return r.Len() > 0 && r.Byte() == 1 }

// AppendWire appends the shard, the epoch, a 1 and AcceptsParts. The 1 is a filler that release 0.10
// sends too, so AcceptsParts can't take its place.
func (m GetStates) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = append(m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard))), 1)
	return appendAcceptsParts(b, m.AcceptsParts), nil
}

// DecodeWire reverses AppendWire.
func (m *GetStates) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	if r.Len() > 0 {
		r.Byte()
	}
	m.AcceptsParts = readAcceptsParts(r)
	return r.Err()
}

// AppendWire appends the token, and the ids with their states, sorted.
func (m States) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(m.Token)), uint64(len(m.ByID)))
	for _, id := range slices.Sorted(maps.Keys(m.ByID)) {
		b = wire.AppendBytes(wire.AppendString(b, id), m.ByID[id])
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *States) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Token, m.ByID = lease.Token(r.Uvarint()), map[string][]byte{}
	for n := r.Count(2); n > 0 && r.Err() == nil; n-- {
		id := r.String()
		m.ByID[id] = bytes.Clone(r.Bytes())
	}
	return r.Err()
}

// BorrowsInput implements wire.Borrower.
func (StatesPart) BorrowsInput(wire.Borrower) {}

// AppendWire appends the shard, the epoch, the token, the flag and the part.
func (m StatesPart) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard)))
	return m.Part.Append(wire.AppendBool(wire.AppendUvarint(b, uint64(m.Token)), m.Lingered)), nil
}

// DecodeWire reverses AppendWire.
func (m *StatesPart) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	m.Token, m.Lingered, m.Part = lease.Token(r.Uvarint()), r.Bool(), warm.ReadPart(r)
	return r.Err()
}
