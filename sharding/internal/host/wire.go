package host

import (
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// Messages that travel between nodes. Package sharding registers them.
type (
	// Envelope is a user's message on its way to the node that hosts the entity. Its
	// sender is the sender of the user's message.
	Envelope struct {
		ID     string
		Hops   uint8
		Sender Sender
		Msg    any
	}
	// Wake starts an entity without a message for it. Its sender receives a Woken when the
	// entity runs.
	Wake struct{}
	// Woken answers a Wake.
	Woken struct{ ID string }
	// Halt stops an entity permanently. Later messages go to whatever the factory creates in its
	// place.
	Halt struct{}
	// Halted answers a Halt once the entity no longer runs.
	Halted struct{ ID string }
	// Flush asks an inbox to answer true when the messages before the Flush have reached the hosts
	// of their entities.
	Flush struct{}
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (Woken) MarkPollEcho() {}

// maxHops is how often a message may be forwarded by regions that don't host its shard.
// More than two hops mean that regions disagree about the shard's home.
const maxHops = 8

// Values of Envelope.Hops that mark a message.
const (
	// hopsDependent marks an ask from an entity that is being handed off. Other messages make this
	// many hops only if they loop.
	hopsDependent = maxHops - 3
	// hopsLingering marks a message for a lingering entity. Only former hosts receive it.
	hopsLingering = 254
	// hopsBacklog marks a message of a shard's backlog.
	hopsBacklog = 255
)

// Sender describes the sender of a message. A host needs that mainly to decide which messages an
// entity may still receive while it has a deadline for moving.
type Sender struct {
	// Node is the node that has sent the message.
	Node move.Source
	// Caller is the node whose ask the sender was handling when it asked, or 0.
	Caller move.Source
	// Dependent marks an ask from an entity that has such a deadline itself. Outside marks an ask
	// that is known not to come from an actor.
	Dependent, Outside bool
	// Held indicates that the sender's node has held the message for a suspected host. That node
	// has already limited such messages, so BufferMax doesn't apply.
	Held bool
}

// On the wire, a Sender is a 1 and two bytes. Each byte has a source, and a flag in flagBit.
// Another 1 follows for Held.
const flagBit = move.SourceMax + 1

func flagged(source move.Source, flag bool) byte {
	if flag {
		return byte(source) | flagBit
	}
	return byte(source)
}

// append appends the sender, unless it is zero.
func (s Sender) append(b []byte) []byte {
	if s == (Sender{}) {
		return b
	}
	b = append(b, 1, flagged(s.Node, s.Dependent), flagged(s.Caller, s.Outside))
	if s.Held {
		b = append(b, 1)
	}
	return b
}

// readSender reverses append.
func readSender(b []byte) Sender {
	if len(b) < 3 || b[0] != 1 {
		return Sender{}
	}
	return Sender{
		Node: move.Source(b[1] &^ flagBit), Dependent: b[1]&flagBit != 0,
		Caller: move.Source(b[2] &^ flagBit), Outside: b[2]&flagBit != 0,
		Held: len(b) > 3 && b[3] == 1,
	}
}

// ReceiverKey implements wire.Addressed: a large message delays only its own entity.
func (e Envelope) ReceiverKey() wire.ReceiverKey { return wire.ReceiverKey(e.ID) }

// BorrowsInput implements wire.Borrower.
func (Envelope) BorrowsInput(wire.Borrower) {}

// AppendWire appends the entity's id, the hops, the message with its type name, and the sender.
func (e Envelope) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = append(wire.AppendString(b, e.ID), e.Hops)
	b, err := s.Registry.Append(s, b, e.Msg)
	return e.Sender.append(b), err
}

// DecodeWire reverses AppendWire.
func (e *Envelope) DecodeWire(s codec.Scope, b []byte) (err error) {
	r := wire.NewReader(b)
	e.ID, e.Hops = r.String(), r.Byte()
	if r.Err() == nil && (e.ID == "" || e.Hops == 0) {
		r.Fail("entity %q over %d hops", e.ID, e.Hops)
	}
	if err := r.Err(); err != nil {
		return err
	}
	e.Msg, b, err = s.Registry.Read(s, r.Rest())
	e.Sender = readSender(b)
	return err
}

// AppendWire appends nothing.
func (Wake) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads nothing.
func (*Wake) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends the id.
func (w Woken) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, w.ID), nil
}

// DecodeWire reverses AppendWire.
func (w *Woken) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	w.ID = r.String()
	return r.Err()
}

// AppendWire appends nothing.
func (Halt) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads nothing.
func (*Halt) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends nothing.
func (Flush) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads nothing.
func (*Flush) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends the id.
func (h Halted) AppendWire(s codec.Scope, b []byte) ([]byte, error) { return Woken(h).AppendWire(s, b) }

// DecodeWire reverses AppendWire.
func (h *Halted) DecodeWire(s codec.Scope, b []byte) error { return (*Woken)(h).DecodeWire(s, b) }

func readShard(r *wire.Reader) uint32 {
	shard := r.Uvarint()
	if uint64(uint32(shard)) != shard {
		r.Fail("shard %d", shard)
	}
	return uint32(shard)
}
