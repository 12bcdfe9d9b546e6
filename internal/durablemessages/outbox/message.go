package outbox

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// Tag is the event tag that marks a durable message in its sender's history.
const Tag = "troupe.outbox"

// SizeMax limits the total size, in bytes, of the encoded commands in one durable message. It
// leaves enough space in an event for the other fields of a [Posted].
const SizeMax = 1_000_000

// Offset is a position in the journal. It duplicates persistence.Offset, which this package can't
// import.
type Offset struct{ Commit, Index uint64 }

// After reports whether o is later than p.
func (o Offset) After(p Offset) bool {
	return cmp.Or(cmp.Compare(o.Commit, p.Commit), cmp.Compare(o.Index, p.Index)) > 0
}

// Max returns the later one of two offsets.
func (o Offset) Max(p Offset) Offset {
	if o.After(p) {
		return o
	}
	return p
}

func (o Offset) append(b []byte) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(b, o.Commit), o.Index)
}

func readOffset(r *wire.Reader) Offset { return Offset{r.Uvarint(), r.Uvarint()} }

// Address identifies an entity.
type Address struct{ Type, ID string }

// AddressOf splits persistenceID into the entity's type and id.
func AddressOf(persistenceID string) Address {
	kind, id, _ := strings.Cut(persistenceID, "/")
	return Address{Type: kind, ID: id}
}

// String returns the persistence id of the entity.
func (a Address) String() string { return a.Type + "/" + a.ID }

func (a Address) append(b []byte) []byte {
	return wire.AppendString(wire.AppendString(b, a.Type), a.ID)
}

func readAddress(r *wire.Reader) Address { return Address{r.String(), r.String()} }

// Encoded is an encoded command with its wire name. The zero value means that there is no command.
type Encoded struct {
	Name    string
	Payload []byte
}

func (e Encoded) append(b []byte) []byte {
	return wire.AppendBytes(wire.AppendString(b, e.Name), e.Payload)
}

func readEncoded(r *wire.Reader) Encoded { return Encoded{r.String(), bytes.Clone(r.Bytes())} }

// Purpose specifies why a [Message] was stored.
type Purpose uint8

// The values of [Purpose]. The numbers are part of the stored format.
const (
	// Sent marks an ordinary durable message, sent by a command's effect.
	Sent Purpose = iota
	// Returned marks a message that carries an IfRefused command back to the sender of a message
	// that the entity has refused.
	Returned
	// Dead records that the entity has refused a message that had no IfRefused command. To is the
	// sender of the refused message, and Command holds only its name. The courier doesn't deliver
	// this record, but lists it as a dead letter.
	Dead
)

// Message is a durable message as its sender stores it.
type Message struct {
	Purpose            Purpose
	To                 Address
	Command, IfRefused Encoded
	// Reason is the error text with which the receiver refused the original message. It is empty if
	// Purpose is Sent.
	Reason  string
	Carried wire.Carried
}

// emptyOutcome is the prefix of every stored [Message]. It is part of the stored format, and decodes
// as an empty list of reminder changes.
const emptyOutcome = "\x00\x00\x00"

// Append appends the stored form of m.
func (m *Message) Append(b []byte) []byte {
	b = append(append(b, emptyOutcome...), byte(m.Purpose))
	b = m.IfRefused.append(m.Command.append(m.To.append(b)))
	b = wire.AppendString(b, m.Reason)
	return wire.AppendString(wire.AppendString(b, m.Carried.Trace), string(m.Carried.Metadata))
}

// DecodeMessage reverses [Message.Append]. The result shares no memory with payload.
func DecodeMessage(payload []byte) (Message, error) {
	fields, ok := bytes.CutPrefix(payload, []byte(emptyOutcome))
	if !ok {
		return Message{}, fmt.Errorf("a record with the tag %s is no durable message", Tag)
	}
	r := wire.NewReader(fields)
	m := readMessage(r)
	return m, r.Err()
}

func readMessage(r *wire.Reader) Message {
	m := Message{Purpose: Purpose(r.Byte()), To: readAddress(r), Command: readEncoded(r), IfRefused: readEncoded(r), Reason: r.String()}
	m.Carried = wire.Carried{Trace: r.String(), Metadata: wire.Metadata(r.String())}
	if m.Purpose > Dead {
		r.Fail("a durable message has the purpose %d, which only a newer release knows", m.Purpose)
	}
	return m
}

// Posted is a durable message together with its sender and its position in the journal.
type Posted struct {
	Message
	From Address
	// Seq and Time are the sequence number and timestamp of the event that holds the message in the
	// sender's history.
	Seq    uint64
	Time   time.Time
	Offset Offset
}

// Size returns the approximate size of p in bytes.
func (p *Posted) Size() int {
	const fixed = 256
	texts := len(p.From.ID) + len(p.To.ID) + len(p.Reason) + len(p.Carried.Trace) + len(p.Carried.Metadata)
	return fixed + texts + len(p.Command.Payload) + len(p.IfRefused.Payload)
}

// Append appends the encoding of p to b. This encoding is used both for parked messages and on the
// network.
func (p *Posted) Append(b []byte) []byte {
	b = wire.AppendUvarint(p.From.append(p.Offset.append(b)), p.Seq)
	return p.Message.Append(wire.AppendVarint(b, p.Time.UnixNano()))
}

// DecodePosted reverses [Posted.Append]. The result shares no memory with payload.
func DecodePosted(payload []byte) (p *Posted, err error) {
	r := wire.NewReader(payload)
	p = &Posted{Offset: readOffset(r), From: readAddress(r), Seq: r.Uvarint(), Time: time.Unix(0, r.Varint()).UTC()}
	rest := r.Rest()
	if r.Err() != nil {
		return nil, r.Err()
	}
	p.Message, err = DecodeMessage(rest)
	return p, err
}
