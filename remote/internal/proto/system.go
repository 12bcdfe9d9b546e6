package proto

import (
	"encoding/binary"

	"github.com/troupe-go/troupe/internal/wire"
)

// SystemFrame is a system message, such as a watch. The From fields identify an actor on the
// sending node, and the To fields an actor on the receiving node.
type SystemFrame struct {
	Seq  uint64
	Kind byte // kind of the system message, such as wire.SystemWatch
	// After is the number of messages that had been sent on the receiver's ordinary lane before
	// this system message. The receiving node delivers those messages first.
	After      uint64
	ToUID      uint64 // incarnation of the receiving node; 0 matches any
	ToPath     string
	ToID       uint64
	FromAnyUID bool
	FromPath   string
	FromID     uint64
	// Lane is the index of the ordinary lane whose earlier messages must arrive before this system
	// message is delivered; SystemFrame.After is their number. AfterLarge is the corresponding
	// number for the lane for large messages.
	Lane       uint8
	AfterLarge uint64
}

// SystemBody is an encoded system message without its sequence number.
type SystemBody string

// Kind returns the message's [SystemFrame].Kind.
func (s SystemBody) Kind() byte { return s[0] }

// FrameSizeMax returns an upper bound for the size of the message's frame, whatever its sequence
// number.
func (s SystemBody) FrameSizeMax() int { return HeaderSize + 1 + binary.MaxVarintLen64 + len(s) }

// AppendFrame appends the message's frame.
func (s SystemBody) AppendFrame(b []byte, seq uint64) []byte {
	start := len(b)
	b = BeginFrame(b, KindSystem)
	b = wire.AppendUvarint(b, seq)
	b = append(b, s...)
	return EndFrame(b, start)
}

// Body encodes all fields but Seq.
func (s SystemFrame) Body() SystemBody {
	b := make([]byte, 0, 256) // the constant capacity keeps the buffer on the stack
	b = append(b, s.Kind)
	b = wire.AppendUvarint(b, s.After)
	b = wire.AppendUint64(b, s.ToUID)
	b = wire.AppendString(b, s.ToPath)
	b = wire.AppendUvarint(b, s.ToID)
	b = wire.AppendBool(b, s.FromAnyUID)
	b = wire.AppendString(b, s.FromPath)
	b = wire.AppendUvarint(b, s.FromID)
	b = wire.AppendUvarint(b, uint64(s.Lane))
	b = wire.AppendUvarint(b, s.AfterLarge)
	return SystemBody(b)
}

// ReadSystem reads the fields of a system message.
func ReadSystem(b []byte) (SystemFrame, error) {
	r := wire.NewReader(b)
	s := SystemFrame{
		Seq: r.Uvarint(), Kind: r.Byte(), After: r.Uvarint(), ToUID: r.Uint64(), ToPath: r.String(), ToID: r.Uvarint(),
		FromAnyUID: r.Bool(), FromPath: r.String(), FromID: r.Uvarint(),
	}
	if s.Seq == 0 {
		r.Fail("sequence number 0")
	}
	lane := r.Uvarint()
	if lane >= OrdinaryMax {
		r.Fail("ordinary lane %d", lane)
	}
	s.Lane, s.AfterLarge = uint8(lane), r.Uvarint()
	return s, r.Err()
}

// Position counts the user messages that have arrived from one incarnation, for each lane. It is
// used to keep system messages from overtaking them.
type Position struct {
	UID      uint64
	Ordinary [OrdinaryMax]uint64
	Large    uint64
}

// Advance notes that n messages in total have arrived on a lane from the incarnation uid.
func (p *Position) Advance(uid uint64, lane LaneID, n uint64) {
	if p.UID != uid {
		*p = Position{UID: uid}
	}
	if lane == LaneLarge {
		p.Large = max(p.Large, n)
		return
	}
	p.Ordinary[lane.Index()] = max(p.Ordinary[lane.Index()], n)
}

// Covers reports whether all user messages that must be delivered before the system message s have
// arrived.
func (p *Position) Covers(s *SystemFrame) bool {
	return s.After <= p.Ordinary[s.Lane] && s.AfterLarge <= p.Large
}

// Missing returns the lanes on which the system message s is still waiting for earlier user
// messages.
func (p *Position) Missing(s *SystemFrame) (lanes []LaneID) {
	if s.After > p.Ordinary[s.Lane] {
		lanes = append(lanes, OrdinaryLane(int(s.Lane)))
	}
	if s.AfterLarge > p.Large {
		lanes = append(lanes, LaneLarge)
	}
	return lanes
}
