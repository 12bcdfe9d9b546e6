package host

import (
	"fmt"
	"math"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages between the regions of a shard's host and of a linger group. Package sharding registers
// them. They are sent only if the coordinator has named a linger group.
type (
	// Collect asks a linger group for a [Lingering].
	Collect struct {
		Shard uint32
		// Epoch is the epoch of the linger group, and By is that of the sender's grant.
		Epoch, By actor.Epoch
		// Take lists entities that have stopped, and for which the sender's last forwarded message
		// has arrived. The linger group returns their messages, and then answers without their ids.
		Take []string
		// IsFetching is set while the sender waits for the states of the shard's previous host. It
		// takes no entity until then, so a linger group whose node is leaving should wait.
		IsFetching bool
	}
	// Lingering lists the entities of a linger group. It answers a [Collect], and is also sent when
	// an entity has stopped or begins to accept forwarded messages.
	Lingering struct {
		Shard uint32
		Epoch actor.Epoch
		// Each entity is in one of three lists. Messages for Working entities wait at the new host.
		// Answering entities have long work, so their messages are forwarded. Ended entities have
		// stopped.
		Working, Answering, Ended []string
		// Done lists those of the entities just taken that have passivated themselves.
		Done []string
	}
)

func (m Lingering) isEmpty() bool { return len(m.Working)+len(m.Answering)+len(m.Ended) == 0 }

// AppendWire appends the shard, the two epochs, the ids, a filler, and a 1 if IsFetching is set.
func (m Collect) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.By.Append(m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard))))
	b = append(appendIDs(b, m.Take), acceptsParts)
	if m.IsFetching {
		b = append(b, 1)
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *Collect) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	r.Part(m.By.Decode)
	m.Take = readIDs(r)
	r.Byte() // acceptsParts
	m.IsFetching = r.Len() > 0 && r.Byte() == 1
	return r.Err()
}

// AppendWire appends the shard, the epoch, the four lists of ids and a filler.
func (m Lingering) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard)))
	for _, ids := range [][]string{m.Working, m.Answering, m.Ended, m.Done} {
		b = appendIDs(b, ids)
	}
	return append(b, noInlineStates...), nil
}

// DecodeWire reverses AppendWire.
func (m *Lingering) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	m.Working, m.Answering, m.Ended, m.Done = readIDs(r), readIDs(r), readIDs(r), readIDs(r)
	return r.Err()
}

// NeverIdle describes the entities of a linger group that haven't been idle since their shard moved.
type NeverIdle struct {
	Shard uint32
	// Count is the number of the entities, and IDs lists the first few.
	Count uint32
	IDs   []string
}

// String names the entities.
func (r NeverIdle) String() string {
	var names []string
	for _, id := range r.IDs {
		names = append(names, fmt.Sprintf("%q", id))
	}
	text := strings.Join(names, ", ")
	if more := int(r.Count) - len(r.IDs); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Append appends the shard, the count and the ids.
func (r NeverIdle) Append(b []byte) []byte {
	return appendIDs(wire.AppendUvarint(wire.AppendUvarint(b, uint64(r.Shard)), uint64(r.Count)), r.IDs)
}

// ReadNeverIdle reverses [NeverIdle.Append].
func ReadNeverIdle(r *wire.Reader) NeverIdle {
	return NeverIdle{Shard: readShard(r), Count: uint32(min(r.Uvarint(), math.MaxInt32)), IDs: readIDs(r)}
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
