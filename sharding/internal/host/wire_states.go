package host

import (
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
	}
	// StatesSent answers GetStates, after the shard's backlog and each [StatesPart] have arrived.
	StatesSent struct{}
	// StatesPart carries states to the inbox of a shard's next host, ahead of the answer to a
	// [GetStates] or a [Collect].
	StatesPart struct {
		Shard uint32
		// Epoch is the epoch of the former host's grant, and Token the token of the shard's own lease
		// during that grant, or 0 if it had none.
		Epoch actor.Epoch
		Token lease.Token
		// Lingered is set if the part precedes the answer to a Collect.
		Lingered bool
		Part     warm.Part
	}
)

// These fillers are sent for release 0.11, and this release skips them.
const (
	// acceptsParts is part of each request for states. Without it, that release would put the states
	// into its answer, instead of sending them in parts.
	acceptsParts = 1
	// noInlineStates ends each answer. That release expects a lease token and a number of states there.
	noInlineStates = "\x00\x00"
)

// AppendWire appends the shard, the epoch and two fillers; release 0.11 skips the first.
func (m GetStates) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard))), 1, acceptsParts), nil
}

// DecodeWire reverses AppendWire.
func (m *GetStates) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	return r.Err()
}

// AppendWire appends only a filler.
func (StatesSent) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(b, noInlineStates...), nil
}

// DecodeWire reverses AppendWire.
func (*StatesSent) DecodeWire(codec.Scope, []byte) error { return nil }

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
