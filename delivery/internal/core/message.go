package core

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/wire"
)

// Stream identifies the messages from a producer to a consumer.
type Stream struct {
	Producer uint64 // random, and new after a restart
	Attempt  uint64 // how often the consumer has asked for a stream
}

// The messages from consumers to producers.
type (
	// Join asks for a stream of messages of a type. It grants the first Window messages.
	// Entities repeat the Flow of their Invite; for others it is 0.
	Join struct {
		Attempt uint64
		Type    string
		Window  uint64
		Flow    uint64
	}
	// Pull reports what is confirmed and what may be sent. If From isn't 0, the messages
	// from From up to, but not including, Before are missing. A Before of 0 means all that
	// were sent.
	Pull struct {
		Stream          Stream
		Confirmed, UpTo uint64
		From, Before    uint64
	}
)

// The messages from producers to consumers.
type (
	// Invite asks an entity to join, because there are messages for it.
	Invite struct {
		Producer uint64
		Flow     uint64 // at the producer, from 1
		Type     string
	}
	// Joined answers a Join. Source is the name of the producer's stored queue, if it has
	// one. Shared says that other consumers could take the messages, too.
	Joined struct {
		Stream Stream
		Source string
		Shared bool
	}
	// Dismissed ends the consumer of an entity: there is nothing more for it.
	Dismissed struct{ Stream Stream }
	// Refused answers a Join that can't succeed. An entity also answers with it if it doesn't
	// know the Go name in an Invite; Attempt is then the Flow of the Invite.
	Refused struct {
		Attempt uint64
		Problem string
	}
	// Gone answers a Pull if the producer doesn't have the stream.
	Gone struct{ Stream Stream }
	// Items are successive messages of a stream. Their numbers begin with Seq, and those of
	// a stream with 1.
	Items struct {
		Stream Stream
		Seq    uint64
		Items  []Item
		// Encoded has the messages instead of Items if the producer has encoded them already
		// with [Item.Append], and Count is their number.
		Encoded []byte
		Count   int
		// Size is how many bytes arrived, or 0 if they come from the same node.
		Size int
	}
)

// registeredPrefix marks a Type that is a registered name and not a Go name.
const registeredPrefix = "registered as "

// RegisteredType returns the Type of a [Join] or an [Invite] for a registered name.
func RegisteredType(name string) string { return registeredPrefix + name }

// RegisteredName is the inverse of [RegisteredType]. It returns false for a Go name.
func RegisteredName(typ string) (string, bool) { return strings.CutPrefix(typ, registeredPrefix) }

// offerSeparator precedes the registered type at the end of a refusal. Consumers of earlier releases
// accept no further fields, so the type is part of the text.
const offerSeparator = "; the producer's type is "

// OfferedType returns the registered type that a producer names in its refusal, or "". A consumer
// that decodes that type may join with it.
func OfferedType(problem string) string {
	_, typ, _ := strings.Cut(problem, offerSeparator)
	return typ
}

// Item is a user's message.
type Item struct {
	ID   uint64 // at the producer, from 1; it stays the same in another stream
	Ack  bool   // the producer waits for the confirmation
	Skip bool   // the message can't be sent; pass over its number
	// Msg is the message. It is a [Stored] if it was stored, and a [Problem] if it couldn't be
	// decoded.
	Msg any
	// Entity is who gets the message. It isn't sent.
	Entity string
	// Carried is the trace and the metadata of the message, or nil. It isn't stored, and travels with the Items as a whole.
	Carried *wire.Carried
}

// Stored is a message in the form in which it is stored.
type Stored []byte

// Problem says why a message couldn't be decoded.
type Problem string

// Skipped returns what is sent instead of a message that can't be.
func (i Item) Skipped() Item {
	i.Skip, i.Msg = true, nil
	return i
}

// itemsMax is the largest Items in bytes; large messages are sent in parts.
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
		codec.Register[Change](reg, systemevent.QueueChange, codec.PermissionMember),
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

// Append appends the message as it is sent. On error it returns b unchanged.
func (i *Item) Append(s codec.Scope, b []byte) ([]byte, error) {
	start, flags := len(b), byte(0)
	if i.Ack {
		flags |= flagAck
	}
	if i.Skip {
		flags |= flagSkip
	}
	b = append(wire.AppendUvarint(b, i.ID), flags)
	if i.Skip {
		return b, nil
	}
	if body, ok := i.Msg.(Stored); ok {
		return append(b, body...), nil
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

const minSent = 2 // bytes of an item that is skipped

func (i *Item) read(s codec.Scope, r *wire.Reader) {
	i.ID = r.Uvarint()
	flags := r.Byte()
	i.Ack, i.Skip = flags&flagAck != 0, flags&flagSkip != 0
	if i.Skip {
		return
	}
	r.Part(func(b []byte) (rest []byte, err error) {
		i.Msg, rest, err = s.Registry.Read(s, b)
		if err != nil && rest != nil { // only the user's message is at fault
			i.Msg, err = Problem(err.Error()), nil
		}
		return rest, err
	})
}
