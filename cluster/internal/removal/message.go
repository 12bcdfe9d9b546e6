package removal

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/cluster/internal/nodewire"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

type (
	// Query asks a member about its last contact with Subject.
	Query struct{ From, Subject membership.Node }
	// Report answers a [Query] with the sender's last contact with Subject. A report with Stopping
	// set is also sent without a query: by Subject to the members that it monitors, and by those
	// members to the leader.
	Report struct {
		From, Subject membership.Node
		// Heard is true if the sender has answered a heartbeat from Subject, or from a downed
		// member that could still reach Subject. Silence is the time since the latest such answer.
		Heard   bool
		Silence time.Duration
		// Stopping is true if Subject knows that it is no longer a member, and is therefore
		// stopping.
		Stopping bool
	}
)

// Register registers all messages with reg, under their names on the wire.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Query](reg, "troupe.cluster.ContactQuery.v1", codec.PermissionMember, codec.Control),
		codec.Register[Report](reg, "troupe.cluster.ContactReport.v1", codec.PermissionMember, codec.Control),
	)
}

// AppendWire appends the wire form.
func (m Query) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = nodewire.Append(b, m.From)
	return nodewire.Append(b, m.Subject), nil
}

// DecodeWire reads the wire form.
func (m *Query) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Query{From: nodewire.Read(r), Subject: nodewire.Read(r)}
	return r.Err()
}

// AppendWire appends the wire form.
func (m Report) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = nodewire.Append(b, m.From)
	b = nodewire.Append(b, m.Subject)
	b = wire.AppendBool(b, m.Heard)
	b = wire.AppendDuration(b, m.Silence)
	return wire.AppendBool(b, m.Stopping), nil
}

// DecodeWire reads the wire form.
func (m *Report) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Report{From: nodewire.Read(r), Subject: nodewire.Read(r), Heard: r.Bool(), Silence: r.Duration(), Stopping: r.Bool()}
	if m.Silence < 0 {
		r.Fail("negative silence %v", m.Silence)
	}
	return r.Err()
}
