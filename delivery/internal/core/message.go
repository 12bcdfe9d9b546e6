package core

import (
	"fmt"
	"math/bits"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
)

// Stream identifies one numbered sequence of messages from a producer to a consumer. It changes
// when the producer restarts or the consumer joins again.
type Stream struct {
	Producer uint64 // random id of the producer's incarnation
	Attempt  uint64 // identifies the consumer's attempt to connect to the producer
}

// The messages from consumers to producers.
type (
	// Join asks the producer to open a stream of messages of the named Type, and allows it to send
	// the first Window messages. An entity copies Flow from its [Invite]; other consumers leave it
	// 0.
	Join struct {
		Attempt uint64
		Type    string
		Window  uint64
		Flow    uint64
	}
	// Pull confirms all messages up to the sequence number Confirmed, and allows the producer to
	// send up to UpTo. If From isn't 0, it also requests the retransmission of the range [From,
	// Before). A Before of 0 means that the range has no upper bound.
	Pull struct {
		Stream          Stream
		Confirmed, UpTo uint64
		From, Before    uint64
	}
)

// lastPull returns the Pull that ends the stream s after a [Gone]. It is the only one without a window.
func lastPull(s Stream, confirmed uint64) Pull { return Pull{Stream: s, Confirmed: confirmed} }

func (m Pull) isLast() bool { return m.UpTo == 0 }

// The messages from producers to consumers.
type (
	// Invite asks an entity to join, because there are messages for it.
	Invite struct {
		Producer uint64
		Flow     uint64 // id of the producer's queue for this entity, from 1
		Type     string
	}
	// Joined accepts a [Join]. Source is the name of the producer's durable queue, if it has one.
	// Shared is true if the producer uses work pulling.
	Joined struct {
		Stream Stream
		Source string
		Shared bool
	}
	// Dismissed tells an entity's consumer to stop, because the producer has no more messages for
	// it.
	Dismissed struct{ Stream Stream }
	// Refused rejects a [Join]. An entity also sends it to the producer if it doesn't know the Go
	// type name in an [Invite]; Attempt then holds the Flow of that Invite.
	Refused struct {
		Attempt uint64
		Problem string
	}
	// Gone ends a stream: the consumer drops the messages that it hasn't begun, and joins again. The
	// producer sends it for a [Pull] of a stream that it doesn't know, and in [Producer.Recall].
	Gone struct{ Stream Stream }
	// Items is a batch of consecutive messages of a stream. Seq is the sequence number of the
	// batch's first message; a stream starts at 1.
	Items struct {
		Stream Stream
		Seq    uint64
		Items  []Item
		// Encoded holds the messages, instead of Items, if the producer has already encoded them
		// with [Item.Append]. Count is the number of messages in Encoded.
		Encoded []byte
		Count   int
		// Size is the encoded size of the received batch in bytes, or 0 if the producer is local.
		Size int
	}
)

// registeredPrefix marks the Type of a [Join] or [Invite] as a wire name rather than a Go type
// name.
const registeredPrefix = "registered as "

// RegisteredType formats a wire name for the field Type of a [Join] or an [Invite].
func RegisteredType(name string) string { return registeredPrefix + name }

// RegisteredName extracts the wire name from typ, a result of [RegisteredType]. It returns false if
// typ is the name of a Go type instead.
func RegisteredName(typ string) (string, bool) { return strings.CutPrefix(typ, registeredPrefix) }

// offerSeparator precedes the producer's wire name at the end of Refused.Problem. The name is
// embedded in the text because consumers of earlier releases reject a message with additional
// fields.
const offerSeparator = "; the producer's type is "

// OfferedType extracts the wire name of the producer's message type from problem, the text of a
// [Refused]. It returns "" if there is none. A consumer that can decode that type may join again
// with the result.
func OfferedType(problem string) string {
	_, typ, _ := strings.Cut(problem, offerSeparator)
	return typ
}

// Item is a user's message together with its delivery metadata.
type Item struct {
	ID uint64 // number assigned by the producer; kept on redelivery
	// Ack asks the consumer to notify the producer as soon as the application has confirmed this
	// message.
	Ack  bool
	Skip bool // marks a placeholder for a message that couldn't be encoded
	// Msg is the message. It is a [Stored] if it was stored, an [*Encoded] if it was encoded for
	// another node, and a [Problem] if it couldn't be decoded.
	Msg any
	// Entity is the id of the receiving entity, if any. It isn't sent to the consumer.
	Entity string
	// Carried holds the trace and the metadata of the message, or nil. It isn't stored. On the
	// network it is sent once per batch, not per item.
	Carried *wire.Carried
}

// Stored is a user's message, encoded for the durable queue.
type Stored []byte

// Encoded is a user's message together with its encoding. A local consumer receives Msg, and a
// remote consumer Body.
type Encoded struct {
	Msg  any
	Body []byte
}

// Body returns the encoding of the message, or nil if it hasn't been encoded.
func (i *Item) Body() []byte {
	switch m := i.Msg.(type) {
	case Stored:
		return m
	case *Encoded:
		return m.Body
	}
	return nil
}

// IsEncoded reports whether [Item.Append] only has to copy the message's bytes.
func (i *Item) IsEncoded() bool { return i.Skip || i.Body() != nil }

// Unwrapped returns the user's message if i.Msg is an [*Encoded], and otherwise i.Msg.
func (i *Item) Unwrapped() any {
	if e, ok := i.Msg.(*Encoded); ok {
		return e.Msg
	}
	return i.Msg
}

// Problem replaces a message that couldn't be decoded. It holds the text of the error.
type Problem string

// Skipped returns a placeholder for i without the payload. It is sent if the message can't be
// encoded, so that the stream has no gap.
func (i Item) Skipped() Item {
	i.Skip, i.Msg = true, nil
	return i
}

// itemsMax is the maximum encoded size of an [Items] or a [Backlog] in bytes. Remoting splits large
// messages into parts.
const itemsMax = 64 << 20

// RegisterTypes registers the messages.
func RegisterTypes(reg *codec.Registry) error {
	for _, err := range []error{
		codec.Register[Join](reg, "troupe.delivery.Join.v1", codec.PermissionMember),
		codec.Register[Pull](reg, "troupe.delivery.Pull.v1", codec.PermissionMember, codec.Control),
		codec.Register[Invite](reg, "troupe.delivery.Invite.v1", codec.PermissionMember),
		codec.Register[Dismissed](reg, "troupe.delivery.Dismissed.v1", codec.PermissionMember),
		codec.Register[Joined](reg, "troupe.delivery.Joined.v1", codec.PermissionMember),
		codec.Register[Refused](reg, "troupe.delivery.Refused.v1", codec.PermissionMember),
		codec.Register[Gone](reg, "troupe.delivery.Gone.v1", codec.PermissionMember),
		codec.Register[Change](reg, journals.QueueChange, codec.PermissionMember),
		codec.Register[Backlog](reg, "troupe.delivery.Backlog.v1", codec.PermissionMember, codec.MaxSize(itemsMax)),
		codec.Register[Items](reg, "troupe.delivery.Items.v1", codec.PermissionMember, codec.MaxSize(itemsMax)),
	} {
		if err != nil {
			return fmt.Errorf("register the messages of reliable delivery: %w", err)
		}
	}
	return nil
}

func (s Stream) append(b []byte) []byte {
	return wire.AppendUint64(wire.AppendUint64(b, s.Producer), s.Attempt)
}

func readStream(r *wire.Reader) Stream { return Stream{Producer: r.Uint64(), Attempt: r.Uint64()} }

// AppendWire implements codec's encoding.
func (m Join) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(wire.AppendUint64(b, m.Attempt), m.Type)
	return wire.AppendUvarint(wire.AppendUvarint(b, m.Window), m.Flow), nil
}

// DecodeWire implements codec's decoding.
func (m *Join) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Attempt, m.Type, m.Window, m.Flow = r.Uint64(), r.String(), r.Uvarint(), r.Uvarint()
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Pull) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Stream.append(b)
	for _, v := range []uint64{m.Confirmed, m.UpTo, m.From, m.Before} {
		b = wire.AppendUvarint(b, v)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Pull) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Stream = readStream(r)
	m.Confirmed, m.UpTo, m.From, m.Before = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Invite) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(wire.AppendUvarint(wire.AppendUint64(b, m.Producer), m.Flow), m.Type), nil
}

// DecodeWire implements codec's decoding.
func (m *Invite) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Producer, m.Flow, m.Type = r.Uint64(), r.Uvarint(), r.String()
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Dismissed) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return m.Stream.append(b), nil
}

// DecodeWire implements codec's decoding.
func (m *Dismissed) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Stream = readStream(r)
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Joined) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBool(wire.AppendString(m.Stream.append(b), m.Source), m.Shared), nil
}

// DecodeWire implements codec's decoding.
func (m *Joined) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Stream, m.Source, m.Shared = readStream(r), r.String(), r.Bool()
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Refused) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(wire.AppendUint64(b, m.Attempt), m.Problem), nil
}

// DecodeWire implements codec's decoding.
func (m *Refused) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Attempt, m.Problem = r.Uint64(), r.String()
	return r.Done()
}

// AppendWire implements codec's encoding.
func (m Gone) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.Stream.append(b), nil }

// DecodeWire implements codec's decoding.
func (m *Gone) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Stream = readStream(r)
	return r.Done()
}

// The flags of an Item on the wire.
const (
	flagAck byte = 1 << iota
	flagSkip
)

func (m Items) last() uint64 { return m.Seq + uint64(len(m.Items)) - 1 }

// EncodedSize returns at least the number of bytes that [Item.Append] needs for those of m.Items that
// are already encoded.
func (m Items) EncodedSize() (size int) {
	for at := range m.Items {
		idSize := bits.Len64(m.Items[at].ID)/7 + 1
		size += idSize + 1 + len(m.Items[at].Body())
	}
	return size
}

// AppendWire implements codec's encoding.
func (m Items) AppendWire(s codec.Scope, b []byte) (_ []byte, err error) {
	b = wire.AppendUvarint(wire.AppendUvarint(m.Stream.append(b), m.Seq), uint64(len(m.Items)+m.Count))
	for at := range m.Items {
		if b, err = m.Items[at].Append(s, b); err != nil {
			return b, err
		}
	}
	return append(b, m.Encoded...), nil
}

// Append appends the wire encoding of i to b. On error it returns b unchanged.
func (i *Item) Append(s codec.Scope, b []byte) ([]byte, error) {
	start, flags := len(b), byte(0)
	if i.Ack {
		flags |= flagAck
	}
	if i.Skip {
		flags |= flagSkip
	}
	b = append(wire.AppendUvarint(b, i.ID), flags)
	if i.IsEncoded() {
		return append(b, i.Body()...), nil
	}
	b, err := s.Registry.Append(s, b, i.Msg)
	if err != nil {
		return b[:start], err
	}
	return b, nil
}

// DecodeWire implements codec's decoding. A [Problem] takes the place of a message that
// can't be decoded, so that the consumer can report it.
func (m *Items) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Stream, m.Seq, m.Size = readStream(r), r.Uvarint(), len(b)
	m.Items = make([]Item, r.Count(minSent))
	for at := range m.Items {
		m.Items[at].read(s, r)
	}
	return r.Done()
}

const minSent = 2 // minimum size of an item on the wire, in bytes

func (i *Item) read(s codec.Scope, r *wire.Reader) {
	i.ID = r.Uvarint()
	flags := r.Byte()
	i.Ack, i.Skip = flags&flagAck != 0, flags&flagSkip != 0
	if i.Skip {
		return
	}
	r.Part(func(b []byte) (rest []byte, err error) {
		i.Msg, rest, err = s.Registry.Read(s, b)
		if err != nil && rest != nil { // only this payload is invalid; the rest of the batch is readable
			i.Msg, err = Problem(err.Error()), nil
		}
		return rest, err
	})
}
