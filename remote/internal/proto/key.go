package proto

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// The bits of a message frame's flags byte, which specify how its fields are encoded.
const (
	TargetForm    = 3 << 0 // mask of the bits that select the receiver's encoding
	TargetAny     = 0 << 0
	targetOne     = 1 << 0 // the receiver is encoded as its node's uid and its path
	TargetIndex   = 2 << 0 // the receiver is encoded as an index into the name table
	SenderForm    = 7 << 2
	SenderNobody  = 0 << 2
	SenderHere    = 1 << 2 // the sender is an actor on the sending node
	senderAnyHere = 2 << 2 // the sender is on the sending node, but its ref has no uid
	SenderElse    = 3 << 2 // the sender is on a third node, or is a virtual ref
	SenderIndex   = 4 << 2
	NameIndex     = 1 << 5
	BodyS2        = 1 << 6
	withExtras    = 1 << 7 // optional fields, such as a trace, precede the body
	allIndexed    = TargetIndex | SenderIndex | NameIndex
)

// AppendTargetKey appends the key that identifies a receiver in a [NameTable]: a flags byte,
// followed by the receiver's full encoding.
func AppendTargetKey(b []byte, to actor.Location) []byte {
	if to.UID != 0 {
		b = wire.AppendUint64(append(b, targetOne), to.UID)
	} else {
		b = append(b, TargetAny)
	}
	return wire.AppendID(wire.AppendString(b, to.Path), to.ID)
}

// AppendSenderKey appends the key that identifies a sender in a [NameTable]: a flags byte, followed
// by the sender's full encoding. self is the sending node.
func AppendSenderKey(b []byte, self Identity, from actor.Location) []byte {
	switch {
	case from.Path == "":
		return append(b, SenderNobody)
	case from.Addr != self.Addr: // a virtual ref has no address and is resolved where it arrives
		b = wire.AppendString(append(b, SenderElse), from.System)
		b = wire.AppendUint64(wire.AppendString(b, from.Addr), from.UID)
	case from.UID == 0:
		b = append(b, senderAnyHere)
	case from.UID != self.UID:
		// The sender lived in an earlier process at this address. As SenderHere, it would be taken for the
		// actor or the ask that has its number now, and peers refuse SenderElse with this address.
		return append(b, SenderNobody)
	default:
		b = append(b, SenderHere)
	}
	return wire.AppendUvarint(wire.AppendString(b, from.Path), from.ID)
}

// refName is the parsed receiver or sender field of a message. Its path aliases the frame.
type refName struct {
	path    []byte // actor path; nil if the field hasn't been parsed
	uid, id uint64
}

// readTarget parses a receiver field with the encoding form into n, and reports whether the field
// is well formed.
func (n *refName) readTarget(r *wire.Reader, form byte) bool {
	switch form {
	case targetOne:
		n.uid = r.Uint64()
	case TargetAny:
	default:
		r.Fail("target in form %d", form)
	}
	n.path, n.id = r.Bytes(), r.Uvarint()
	return r.Err() == nil
}

// readSender parses a sender field with the encoding form into n, and reports whether the field is
// well formed. For a sender on a third node, it skips the system name and the address.
func (n *refName) readSender(r *wire.Reader, form byte) bool {
	switch form {
	case SenderNobody:
		return true
	case SenderElse:
		r.Bytes()
		r.Bytes()
		n.uid = r.Uint64()
	case SenderHere, senderAnyHere:
	default:
		r.Fail("sender in form %d", form>>2)
	}
	n.path, n.id = r.Bytes(), r.Uvarint()
	return r.Err() == nil
}
