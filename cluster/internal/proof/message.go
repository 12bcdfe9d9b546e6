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
	// Serial counts the sender's lifelines to Subject that have closed, which distinguishes a new
	// notice from a repeated one. It is 0 if Proven is set.
	Serial uint64
	// Unchecked is true for a notice of release 0.10, whose lifelines also close when a transparent
	// proxy exits. Such a notice is ignored.
	Unchecked bool
}

// Register registers the message with reg, under its name on the wire.
func Register(reg *codec.Registry) error {
	return codec.Register[Notice](reg, "troupe.cluster.DeathNotice.v1", codec.PermissionMember, codec.Control)
}

// AppendWire appends the wire form.
func (m Notice) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = nodewire.Append(b, m.From)
	b = nodewire.Append(b, m.Subject)
	b = wire.AppendBool(b, m.Proven)
	b = wire.AppendUvarint(b, m.Serial)
	return wire.AppendBool(b, !m.Unchecked), nil
}

// DecodeWire reads the wire form.
func (m *Notice) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Notice{From: nodewire.Read(r), Subject: nodewire.Read(r), Proven: r.Bool()}
	if r.Len() > 0 {
		m.Serial = r.Uvarint()
	}
	m.Unchecked = r.Len() == 0 || !r.Bool()
	return r.Err()
}
