package proof

import (
	"github.com/troupe-go/troupe/cluster/internal/nodewire"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Notice reports that the sender's lifeline to Subject has closed, which suggests that Subject's
// process has exited.
type Notice struct {
	From, Subject membership.Node
	// Proven is true if the notice announces a complete proof instead of one closed lifeline: all
	// monitors have reported Subject, and the sender is downing it.
	Proven bool
}

// Register registers the message with reg, under its name on the wire.
func Register(reg *codec.Registry) error {
	return codec.Register[Notice](reg, "troupe.cluster.DeathNotice.v1", codec.PermissionMember, codec.Control)
}

// AppendWire appends the wire form.
func (m Notice) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = nodewire.Append(b, m.From)
	b = nodewire.Append(b, m.Subject)
	return wire.AppendBool(b, m.Proven), nil
}

// DecodeWire reads the wire form.
func (m *Notice) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Notice{From: nodewire.Read(r), Subject: nodewire.Read(r), Proven: r.Bool()}
	return r.Err()
}
