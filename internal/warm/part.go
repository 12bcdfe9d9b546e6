package warm

import (
	"bytes"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// partSizeMax is the size of a part in bytes, unless the connection has small frames.
	partSizeMax = 128 << 10
	// pooledMin is the size in bytes from which recycling the buffer of a received piece pays.
	pooledMin = 1 << 10
	// pieceOverhead is an upper bound for the bytes that the numbers of a piece take on the wire.
	pieceOverhead = 12
)

// ParcelID identifies the states of one [Delivery]. The zero value identifies none.
type ParcelID struct {
	Node   uint64 // UID of the sending node
	Number uint64 // grows with each delivery of that node
}

// Part is a consecutive section of the states of a delivery. Its sender embeds it in a message that
// tells the receiver whose states they are.
type Part struct {
	Parcel ParcelID
	States uint64 // number of states in the whole parcel
	Index  uint64 // position of this part in the parcel
	// Pieces is empty if the sender only asks for an [Ack].
	Pieces []Piece
}

// Piece is a state, or a section of one.
type Piece struct {
	ID   string // id of the state's entity; empty for a singleton
	Data []byte
	Rest uint64 // bytes of the same state that follow in later parts
	// isPooled is set if Data is a recycled buffer, which an [Assembly] returns once it has copied the bytes.
	isPooled bool
}

// Ack answers a [Part] that has a sender.
type Ack struct {
	// Parts is the number of parts that have arrived without a gap.
	Parts uint64
	// Refused is set if the receiver doesn't wait for the states, or no longer does.
	Refused bool
}

// Register registers [Ack].
func Register(reg *codec.Registry) error {
	return codec.Register[Ack](reg, "troupe.handoff.Ack.v1", codec.PermissionMember, codec.HighPriority)
}

// partSizeFor returns the size of the parts for a receiver. A part must fit into a frame together with
// its headers, because the connection for larger messages may be switched off.
func partSizeFor(sys *actor.System, to actor.PID) int {
	frame, _ := access.System(sys).Refs.SizeLimits(to)
	return min(partSizeMax, frame/2)
}

// cut divides states into the pieces of each part. The pieces share memory with the states.
func cut(states map[string][]byte, partSize int) (parts [][]Piece) {
	free := 0
	for _, id := range slices.Sorted(maps.Keys(states)) {
		for rest, first := states[id], true; first || len(rest) > 0; first = false {
			if free <= 0 {
				parts, free = append(parts, nil), partSize
			}
			n := min(free, len(rest))
			last := &parts[len(parts)-1]
			*last = append(*last, Piece{ID: id, Data: rest[:n], Rest: uint64(len(rest) - n)})
			rest, free = rest[n:], free-n-len(id)-pieceOverhead
		}
	}
	return parts
}

// size returns the approximate size of the part on the wire, in bytes. It is never 0.
func (p Part) size() int {
	size := pieceOverhead
	for _, piece := range p.Pieces {
		size += len(piece.ID) + len(piece.Data) + pieceOverhead
	}
	return size
}

// Append appends the node and the number.
func (p ParcelID) Append(b []byte) []byte {
	return wire.AppendUvarint(wire.AppendUint64(b, p.Node), p.Number)
}

// ReadParcelID reverses [ParcelID.Append].
func ReadParcelID(r *wire.Reader) ParcelID { return ParcelID{Node: r.Uint64(), Number: r.Uvarint()} }

// Append appends the parcel, the number of its states, the index and the pieces.
func (p Part) Append(b []byte) []byte {
	b = wire.AppendUvarint(wire.AppendUvarint(p.Parcel.Append(b), p.States), p.Index)
	b = wire.AppendUvarint(b, uint64(len(p.Pieces)))
	for _, piece := range p.Pieces {
		b = wire.AppendUvarint(wire.AppendBytes(wire.AppendString(b, piece.ID), piece.Data), piece.Rest)
	}
	return b
}

// ReadPart reverses [Part.Append]. The result doesn't alias the reader's bytes.
func ReadPart(r *wire.Reader) Part {
	p := Part{Parcel: ReadParcelID(r), States: r.Uvarint(), Index: r.Uvarint()}
	n := r.Count(3)
	p.Pieces = slices.Grow(p.Pieces, n)
	for ; n > 0 && r.Err() == nil; n-- {
		piece := Piece{ID: r.String(), Data: r.Bytes(), Rest: r.Uvarint()}
		piece.isPooled = piece.Rest > 0 && len(piece.Data) >= pooledMin
		if piece.isPooled {
			piece.Data = append(recycle.Get(len(piece.Data)), piece.Data...)
		} else { // it is small, or may be a whole state
			piece.Data = bytes.Clone(piece.Data)
		}
		p.Pieces = append(p.Pieces, piece)
	}
	return p
}

// AppendWire appends the number of parts and the flag.
func (a Ack) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBool(wire.AppendUvarint(b, a.Parts), a.Refused), nil
}

// DecodeWire reverses AppendWire.
func (a *Ack) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	a.Parts, a.Refused = r.Uvarint(), r.Bool()
	return r.Err()
}
