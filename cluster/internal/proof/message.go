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
}

// Register registers the message with reg, under its name on the wire.
func Register(reg *codec.Registry) error {
	return codec.Register[Notice](reg, "troupe.cluster.DeathNotice.v1", codec.PermissionMember, codec.Control)
}

// AppendWire appends the wire form. Release 0.11 ignores a notice that doesn't end with the byte 1.
func (m Notice) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = nodewire.Append(b, m.From)
	b = nodewire.Append(b, m.Subject)
	b = wire.AppendBool(b, m.Proven)
	b = wire.AppendUvarint(b, m.Serial)
	return append(b, 1), nil
}

// DecodeWire reads the wire form.
func (m *Notice) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Notice{From: nodewire.Read(r), Subject: nodewire.Read(r), Proven: r.Bool(), Serial: r.Uvarint()}
	r.Byte() // a notice without this byte is malformed
	return r.Err()
}
