package audit

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// maxReport is the maximum number of ownership claims in one report message.
const maxReport = 4096

type (
	// question asks a node which singletons and shards it runs.
	question struct{ Round uint64 }
	// report answers a [question] with the sender's ownership claims for one component. A long list
	// is split over several reports.
	report struct {
		From   membership.Node
		Round  uint64
		What   string
		Claims []Claim
	}
)

// Register registers the messages of the audit. Package cluster calls it.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[question](reg, "troupe.audit.Question.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[report](reg, "troupe.audit.Report.v1", codec.PermissionMember, codec.HighPriority),
	)
}

func (m question) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(b, m.Round), nil
}

func (m *question) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Round = r.Uvarint()
	return r.Err()
}

// AppendWire appends the wire form of m. Shard numbers are incremented by one, so that -1 can be
// encoded as an unsigned integer.
func (m report) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(m.From.Append(b), m.Round)
	b = wire.AppendUvarint(wire.AppendString(b, m.What), uint64(len(m.Claims)))
	for _, c := range m.Claims {
		b = c.Epoch.Append(wire.AppendUvarint(b, uint64(c.Shard+1)))
	}
	return b, nil
}

func (m *report) DecodeWire(_ codec.Scope, b []byte) error {
	from, rest, err := membership.DecodeNode(b)
	if err != nil {
		return err
	}
	r := wire.NewReader(rest)
	*m = report{From: from, Round: r.Uvarint(), What: r.String()}
	n := r.Count(1 + 8 + 1 + 1)
	if n > maxReport {
		r.Fail("%d claims, at most %d are allowed", n, maxReport)
		return r.Err()
	}
	m.Claims = make([]Claim, n)
	for i := range m.Claims {
		var epoch actor.Epoch
		shard := r.Uvarint()
		r.Part(epoch.Decode)
		if shard > 1<<32 {
			r.Fail("shard %d", shard)
		}
		m.Claims[i] = Claim{Shard: int(shard) - 1, Epoch: epoch}
	}
	return r.Err()
}
