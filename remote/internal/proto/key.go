package proto

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Flags of a message: they say in which form its fields are.
const (
	TargetForm    = 3 << 0 // how the receiver is named
	TargetAny     = 0 << 0
	targetOne     = 1 << 0 // by path, with the incarnation of its system
	TargetIndex   = 2 << 0 // by index in the receiving node's table
	SenderForm    = 7 << 2
	SenderNobody  = 0 << 2
	SenderHere    = 1 << 2 // of the sending node
	senderAnyHere = 2 << 2 // of any incarnation of the sending node
	SenderElse    = 3 << 2 // of a third node, or virtual
	SenderIndex   = 4 << 2
	NameIndex     = 1 << 5
	BodyS2        = 1 << 6
	withExtras    = 1 << 7 // the extras come before the body
	allIndexed    = TargetIndex | SenderIndex | NameIndex
)

// AppendTargetKey appends the key of a receiver in a table: its flags, then the field without
// an index.
func AppendTargetKey(b []byte, to actor.Location) []byte {
	if to.UID != 0 {
		b = wire.AppendUint64(append(b, targetOne), to.UID)
	} else {
		b = append(b, TargetAny)
	}
	return wire.AppendID(wire.AppendString(b, to.Path), to.ID)
}

// AppendSenderKey appends the key of a sender in a table: its flags, then the field without an
// index.
func AppendSenderKey(b []byte, self Identity, from actor.Location) []byte {
	switch {
	case from.Path == "":
		return append(b, SenderNobody)
	case from.Addr != self.Addr: // a virtual ref has no address and is resolved where it arrives
		b = wire.AppendString(append(b, SenderElse), from.System)
		b = wire.AppendUint64(wire.AppendString(b, from.Addr), from.UID)
	case from.UID == 0:
		b = append(b, senderAnyHere)
	default:
		b = append(b, SenderHere)
	}
	return wire.AppendUvarint(wire.AppendString(b, from.Path), from.ID)
}

// refName is the name of a receiver or a sender. Its path is part of the frame.
type refName struct {
	path    []byte // nil: it hasn't been read
	uid, id uint64
}

// readTarget reads the key of a receiver, and reports whether it is well formed.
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

// readSender reads the key of a sender, and reports whether it is well formed. It skips the names of a third node.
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
