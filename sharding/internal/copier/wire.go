package copier

import (
	"errors"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/backup"
)

// The messages between copiers. A node sends them only to hosts that are known to keep backups.
type (
	// Batch carries several messages of the protocol.
	Batch struct {
		From     membership.Node
		Messages []backup.Message
	}
	// Part carries a section of the changes of one large message.
	Part struct {
		From   membership.Node
		Header backup.Message // the message without its changes
		Size   uint64         // the whole message's backup.Message.Size
		Part   warm.Part
	}
)

// Register registers the messages. They have a high priority, because a host that is low on memory must
// still answer.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Batch](reg, "troupe.sharding.BackupBatch.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[Part](reg, "troupe.sharding.BackupPart.v1", codec.PermissionMember, codec.HighPriority),
	)
}

func appendNode(b []byte, n membership.Node) []byte {
	return wire.AppendUint64(wire.AppendString(b, n.Addr), n.UID)
}

func readNode(r *wire.Reader) membership.Node {
	return membership.Node{Addr: r.String(), UID: r.Uint64()}
}

// BorrowsInput implements wire.Borrower.
func (Batch) BorrowsInput(wire.Borrower) {}

// AppendWire appends the sender and the messages.
func (m Batch) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(appendNode(b, m.From), uint64(len(m.Messages)))
	for i := range m.Messages {
		b = m.Messages[i].Append(b)
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *Batch) DecodeWire(_ codec.Scope, b []byte) error {
	const minMessage = 8 // bytes
	r := wire.NewReader(b)
	m.From = readNode(r)
	m.Messages = make([]backup.Message, r.Count(minMessage))
	for i := range m.Messages {
		m.Messages[i].Read(r)
	}
	return r.Err()
}

// BorrowsInput implements wire.Borrower.
func (Part) BorrowsInput(wire.Borrower) {}

// AppendWire appends the sender, the header, the size and the part.
func (m Part) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return m.Part.Append(wire.AppendUvarint(m.Header.Append(appendNode(b, m.From)), m.Size)), nil
}

// DecodeWire reverses AppendWire.
func (m *Part) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From = readNode(r)
	m.Header.Read(r)
	m.Size, m.Part = r.Uvarint(), warm.ReadPart(r)
	return r.Err()
}
