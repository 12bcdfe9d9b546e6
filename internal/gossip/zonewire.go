package gossip

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

type (
	// ZoneQuestion asks a node for the membership states of all zones that it knows.
	ZoneQuestion struct {
		From membership.Node
		// Zone is the sender's zone.
		Zone string
		// Sent is the time at which the question was sent, relative to a starting point that only
		// the sender knows. The answer echoes it, so that the sender can tell how old the answer
		// is.
		Sent time.Duration
		// Known identifies the zone states that the sender already has, which the answer can omit.
		Known []ZoneMark
	}
	// ZoneMark identifies one version of a zone's membership state.
	ZoneMark struct {
		Zone    string
		Created int64
		Value   uint64 // digest of the zone's state
	}
	// ZoneAnswer answers a [ZoneQuestion].
	ZoneAnswer struct {
		From, To membership.Node
		Sent     time.Duration
		Reports  []ZoneReport
	}
	// ZoneReport is the part of a [ZoneAnswer] that describes one zone.
	ZoneReport struct {
		Zone string
		// Silent is the age of the sender's latest news from the zone. It is 0 for the sender's own
		// zone.
		Silent  time.Duration
		Created int64
		// State is the zone's membership state, or the zero State if the receiver already has it.
		State State
	}
)

func (ZoneQuestion) message() {}
func (ZoneAnswer) message()   {}

// RegisterZones registers the messages of a [ZoneTable] with reg. Only clusters with zones need
// them.
func RegisterZones(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[ZoneQuestion](reg, "troupe.membership.ZoneQuestion.v1", codec.PermissionMember, codec.Control),
		codec.Register[ZoneAnswer](reg, "troupe.membership.ZoneAnswer.v1", codec.PermissionMember, codec.Control, codec.MaxSize(4<<20)),
	)
}

// AppendWire appends the wire form.
func (m ZoneQuestion) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendDuration(wire.AppendString(m.From.Append(b), m.Zone), m.Sent)
	b = wire.AppendUvarint(b, uint64(len(m.Known)))
	for _, k := range m.Known {
		b = wire.AppendUint64(wire.AppendUint64(wire.AppendString(b, k.Zone), uint64(k.Created)), k.Value)
	}
	return b, nil
}

// DecodeWire reads the wire form.
func (m *ZoneQuestion) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = ZoneQuestion{From: readNode(r), Zone: readZone(r), Sent: r.Duration()}
	for range readZones(r, 17) {
		m.Known = append(m.Known, ZoneMark{readZone(r), int64(r.Uint64()), r.Uint64()})
	}
	return r.Err()
}

// AppendWire appends the wire form.
func (m ZoneAnswer) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendDuration(m.To.Append(m.From.Append(b)), m.Sent)
	b = wire.AppendUvarint(b, uint64(len(m.Reports)))
	for _, z := range m.Reports {
		b = wire.AppendUint64(wire.AppendDuration(wire.AppendString(b, z.Zone), z.Silent), uint64(z.Created))
		b = wire.AppendBool(b, !z.State.IsZero())
		if !z.State.IsZero() {
			b = appendState(b, z.State, true)
		}
	}
	return b, nil
}

// DecodeWire reads the wire form.
func (m *ZoneAnswer) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = ZoneAnswer{From: readNode(r), To: readNode(r), Sent: r.Duration()}
	for range readZones(r, 11) {
		z := ZoneReport{Zone: readZone(r), Silent: r.Duration(), Created: int64(r.Uint64())}
		if r.Bool() {
			z.State = readState(r)
			if z.State.IsZero() || z.State.Created != z.Created {
				r.Fail("state of another cluster")
			}
		}
		if z.Silent < 0 {
			r.Fail("heard of a zone in the future")
		}
		if r.Err() != nil {
			return r.Err()
		}
		m.Reports = append(m.Reports, z)
	}
	return r.Err()
}

// readZones reads and validates the length of a list of zones, whose entries take at least sizeMin
// bytes each.
func readZones(r *wire.Reader, sizeMin int) int {
	n := r.Count(sizeMin)
	if n > maxZones+1 {
		r.Fail("%d zones, at most %d are allowed", n, maxZones+1)
		return 0
	}
	return n
}

func readZone(r *wire.Reader) string {
	name := r.String()
	if r.Err() == nil {
		if err := ValidZone(name); err != nil {
			r.Fail("%v", err)
		}
	}
	return name
}
