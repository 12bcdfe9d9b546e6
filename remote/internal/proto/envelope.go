package proto

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Envelope holds the parsed fields of a message, with names instead of name table indexes. Its
// slices alias the frame.
type Envelope struct {
	TargetUID uint64
	Path      []byte
	ID        uint64
	From      Sender
	Name      []byte
	Body      []byte
	Trace     []byte
}

// Sender holds the parsed sender field of a message. Raw is the field's encoded bytes, which can
// serve as a cache key.
type Sender struct {
	// Form specifies how the sender is encoded in the frame, for example as SenderNobody or
	// SenderHere. It is the frame's flags byte masked with SenderForm.
	Form   byte
	System []byte
	Addr   []byte
	UID    uint64
	Path   []byte
	ID     uint64
	Raw    []byte
}

// ForgedBy reports whether s uses the encoding for a sender on a third node, but has the address of
// peer, which sent the frame. A correct node never encodes its own actors that way.
func (s *Sender) ForgedBy(peer *Identity) bool {
	return s.Form == SenderElse && string(s.Addr) == peer.Addr
}

// Location returns where the sender lives. peer is the node that sent the frame.
func (s *Sender) Location(peer *Identity) actor.Location {
	switch s.Form {
	case SenderElse:
		return actor.Location{System: string(s.System), Addr: string(s.Addr), UID: s.UID, Path: string(s.Path), ID: s.ID}
	case SenderHere:
		return actor.Location{System: peer.System, Addr: peer.Addr, UID: peer.UID, Path: string(s.Path), ID: s.ID}
	case senderAnyHere:
		return actor.Location{System: peer.System, Addr: peer.Addr, Path: string(s.Path), ID: s.ID}
	}
	return actor.Location{}
}

// AppendNumber appends a frame whose only field is a number, such as an ack, a ping or a
// position.
func AppendNumber(b []byte, kind Kind, n uint64) []byte {
	start := len(b)
	return EndFrame(wire.AppendUvarint(BeginFrame(b, kind), n), start)
}

// ReadNumber reads the field of a frame from AppendNumber.
func ReadNumber(b []byte) (uint64, error) {
	r := wire.NewReader(b)
	n := r.Uvarint()
	return n, r.Err()
}

// AppendBare appends a frame without fields.
func AppendBare(b []byte, kind Kind) []byte {
	start := len(b)
	return EndFrame(BeginFrame(b, kind), start)
}
