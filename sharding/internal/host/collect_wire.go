package host

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages between the region of a shard's host and the region of a remnant. Package sharding registers them. They
// are sent only if the coordinator has named a remnant.
type (
	// Collect asks for a [Lingering].
	Collect struct {
		Shard uint32
		// Epoch is that of the remnant, and By that of the sender's grant.
		Epoch, By actor.Epoch
		// Take are entities that have ended, and for which the sender's last forwarded message has arrived. The remnant
		// sends their messages, and then answers without their ids.
		Take []string
	}
	// Lingering describes a remnant. It answers a Collect, and is also sent when an entity has ended or begins to answer.
	Lingering struct {
		Shard uint32
		Epoch actor.Epoch
		// Working, Answering and Ended are the remnant's ids. The entities of Answering wait for long work, and take messages.
		Working, Answering, Ended []string
		// Done are the entities among those just taken that have passivated themselves.
		Done []string
		// States has the states of the entities just taken.
		States States
	}
)

func (m Lingering) isEmpty() bool { return len(m.Working)+len(m.Answering)+len(m.Ended) == 0 }

// AppendWire appends the shard, the two epochs and the ids.
func (m Collect) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.By.Append(m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard))))
	return appendIDs(b, m.Take), nil
}

// DecodeWire reverses AppendWire.
func (m *Collect) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	r.Part(m.By.Decode)
	m.Take = readIDs(r)
	return r.Err()
}

// AppendWire appends the shard, the epoch, the four lists of ids and the states.
func (m Lingering) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard)))
	for _, ids := range [][]string{m.Working, m.Answering, m.Ended, m.Done} {
		b = appendIDs(b, ids)
	}
	return m.States.AppendWire(s, b)
}

// DecodeWire reverses AppendWire.
func (m *Lingering) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	m.Working, m.Answering, m.Ended, m.Done = readIDs(r), readIDs(r), readIDs(r), readIDs(r)
	if err := r.Err(); err != nil {
		return err
	}
	return m.States.DecodeWire(s, r.Rest())
}

func appendIDs(b []byte, ids []string) []byte {
	b = wire.AppendUvarint(b, uint64(len(ids)))
	for _, id := range ids {
		b = wire.AppendString(b, id)
	}
	return b
}

func readIDs(r *wire.Reader) (ids []string) {
	for n := r.Count(2); n > 0 && r.Err() == nil; n-- {
		ids = append(ids, r.String())
	}
	return ids
}
