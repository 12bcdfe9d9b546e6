package proto

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Form holds the options for encoding messages on one connection: compression and the name table.
// It is immutable. Send queues compare Form pointers to detect a message that was encoded with
// outdated options, and must be encoded again.
type Form struct {
	S2    int        // minimum body size for compression; 0 disables compression
	Table *NameTable // indexes to send in place of frequent names; may be nil
}

// BareForm encodes messages without compression or name indexes, so that every peer can read them.
// It is used while a send queue has no connection.
var BareForm = &Form{}

// AppendMessage appends the part of a message frame that precedes the body. self is the sending
// node, and name is the wire name of the message's type. If the sender is an ask, ask is its number
// and from is ignored; otherwise ask is 0.
func AppendMessage(b []byte, self Identity, f *Form, to, from actor.Location, ask uint64, name string) []byte {
	start := len(b)
	b = append(BeginFrame(b, KindMessage), 0)
	b, target := f.AppendTarget(b, to)
	b, rest := f.AppendRest(b, self, from, ask, name)
	b[start+HeaderSize+1] = target | rest
	return b
}

// AppendRest appends the sender and the type name, which follow the receiver in a message frame. It
// also returns the flag bits for their encodings.
func (f *Form) AppendRest(b []byte, self Identity, from actor.Location, ask uint64, name string) ([]byte, byte) {
	flags := byte(SenderHere)
	if ask != 0 {
		b = AppendAsk(b, ask)
	} else {
		b, flags = f.appendSender(b, self, from)
	}
	b, form := f.AppendName(b, name)
	return b, flags | form
}

// AppendName appends the wire name of a message type, or its index if it is in the name table. It
// also returns the flag bit for that encoding.
func (f *Form) AppendName(b []byte, name string) ([]byte, byte) {
	if i, ok := f.Table.name(name); ok {
		return wire.AppendUvarint(b, uint64(i)), NameIndex
	}
	return wire.AppendString(b, name), 0
}

// AppendAsk appends the path and the ID of the local ask with the number n. Asks never have a name
// table index, because each ask sends only one message.
func AppendAsk(b []byte, n uint64) []byte {
	at := len(b)
	b = wire.AppendAskPath(append(b, 0), n)
	b[at] = byte(len(b) - at - 1) // the path's length fits into one byte
	return wire.AppendID(b, n)
}

// AppendTarget appends a message's receiver, as an index if it is in the name table. It also
// returns the flag bits for that encoding.
func (f *Form) AppendTarget(b []byte, to actor.Location) ([]byte, byte) {
	start := len(b)
	b = AppendTargetKey(b, to)
	if i, ok := f.Table.target(b[start:]); ok {
		return wire.AppendUvarint(b[:start], uint64(i)), TargetIndex
	}
	flag := b[start]
	return append(b[:start], b[start+1:]...), flag
}

func (f *Form) appendSender(b []byte, self Identity, from actor.Location) ([]byte, byte) {
	start := len(b)
	b = AppendSenderKey(b, self, from)
	if i, ok := f.Table.sender(b[start:]); ok {
		return wire.AppendUvarint(b[:start], uint64(i)), SenderIndex
	}
	flag := b[start]
	return append(b[:start], b[start+1:]...), flag
}

// Message is a parsed message frame. Its receiver, sender and type are each given either in full or
// as an index into a [NameTable]. Its slices may alias the frame.
type Message struct {
	Flags  byte
	Target []byte // encoded receiver, unless it is given as an index
	Sender []byte
	Name   []byte
	Extras []byte // raw bytes of the optional fields; nil if there are none
	Body   []byte // encoded message, which may still be compressed

	Trace    []byte        // tracing context sent with the message; nil if there is none
	Metadata []byte        // encoded metadata sent with the message; nil if there is none
	Timeout  time.Duration // how much longer the asker waits; 0 if not specified

	TargetAt, SenderAt, NameAt uint64 // name table indexes of the receiver, sender and type, if used

	target, sender refName // parsed Target and Sender, kept to avoid parsing them twice
}

// ReadMessage reads the fields of a message.
func ReadMessage(b []byte) (Message, error) {
	var m Message
	err := m.Read(b)
	return m, err
}

// IsAllIndexed reports whether the message in b gives its receiver, sender and type as one-byte
// name table indexes, and has no other flags. This is the common case once a connection has a name
// table.
func IsAllIndexed(b []byte) bool {
	return len(b) > 3 && b[0] == allIndexed && b[1]|b[2]|b[3] < 0x80
}

// Read is like [ReadMessage], but stores the result in m, which must be the zero value.
func (m *Message) Read(b []byte) error {
	if IsAllIndexed(b) {
		m.Flags, m.TargetAt, m.SenderAt, m.NameAt, m.Body = b[0], uint64(b[1]), uint64(b[2]), uint64(b[3]), b[4:]
		return nil
	}
	r := wire.NewReader(b)
	m.Flags = r.Byte()
	if m.Flags&TargetForm == TargetIndex {
		m.TargetAt = r.Uvarint()
	} else {
		start := len(b) - r.Len()
		if m.target.readTarget(r, m.Flags&TargetForm) {
			m.Target = b[start : len(b)-r.Len()]
		}
	}
	if m.Flags&SenderForm == SenderIndex {
		m.SenderAt = r.Uvarint()
	} else {
		start := len(b) - r.Len()
		if m.sender.readSender(r, m.Flags&SenderForm) {
			m.Sender = b[start : len(b)-r.Len()]
		}
	}
	if m.Flags&NameIndex != 0 {
		m.NameAt = r.Uvarint()
	} else {
		m.Name = r.Bytes()
		if len(m.Name) == 0 {
			r.Fail("no type name")
		}
	}
	if m.Flags&withExtras != 0 {
		m.Extras, m.Trace, m.Metadata, m.Timeout = readExtras(r)
	}
	m.Body = r.Rest()
	return r.Err()
}

// Envelope converts m into an [Envelope]. m must not contain name table indexes; see
// [NameTable.Expand].
func (m *Message) Envelope() (Envelope, error) {
	var e Envelope
	e.Name, e.Body, e.Trace = m.Name, m.Body, m.Trace
	if err := e.ReadTarget(m); err != nil {
		return e, err
	}
	return e, e.From.Read(m)
}

// ReadTarget stores the receiver of m in e. The receiver must not be given as a name table index.
func (e *Envelope) ReadTarget(m *Message) error {
	if m.target.path != nil {
		e.TargetUID, e.Path, e.ID = m.target.uid, m.target.path, m.target.id
		return nil
	}
	r := wire.NewReader(m.Target)
	if m.Flags&TargetForm == targetOne {
		e.TargetUID = r.Uint64()
	}
	e.Path, e.ID = r.Bytes(), r.Uvarint()
	return r.Err()
}

// Read stores the sender of m in s. The sender must not be given as a name table index.
func (s *Sender) Read(m *Message) error {
	s.Raw, s.Form = m.Sender, m.Flags&SenderForm
	if s.Form == SenderNobody {
		return nil
	}
	if m.sender.path != nil && s.Form != SenderElse {
		s.Path, s.ID = m.sender.path, m.sender.id
		return nil
	}
	r := wire.NewReader(m.Sender)
	if s.Form == SenderElse {
		s.System, s.Addr, s.UID = r.Bytes(), r.Bytes(), r.Uint64()
	}
	s.Path, s.ID = r.Bytes(), r.Uvarint()
	return r.Err()
}

// Rewrite encodes a message frame again for another connection. It replaces the indexes of table by
// full names, and decompresses the body unless the given capabilities include compression. It
// returns false if frame is malformed.
func Rewrite(frame []byte, table *NameTable, can Capabilities) ([]byte, bool) {
	m, err := ReadMessage(frame[HeaderSize+1:])
	if err == nil {
		err = table.Expand(&m)
	}
	if err == nil && m.Flags&BodyS2 != 0 && can.Features&FeatureS2 == 0 {
		m.Body, err = Unpack(m.Body, LargeMessageMax)
		m.Flags &^= BodyS2
	}
	if err != nil {
		return nil, false
	}
	return m.append(nil), true
}

// ReadEnvelope parses and decompresses the body of a message frame that uses no name table indexes.
func ReadEnvelope(body []byte) (Envelope, error) {
	m, err := ReadMessage(body)
	if err == nil && m.Flags&BodyS2 != 0 {
		m.Body, err = Unpack(m.Body, LargeMessageMax)
	}
	if err != nil {
		return Envelope{}, err
	}
	return m.Envelope()
}

// TargetUID returns the uid of the node incarnation to which the encoded message is addressed. It
// returns 0 if the message names no incarnation, or gives its receiver as a name table index.
func TargetUID(body []byte) uint64 {
	if len(body) > 8 && body[0]&TargetForm == targetOne {
		return binary.BigEndian.Uint64(body[1:])
	}
	return 0
}

// ReadEnvelopeHead reads the envelope of a message from the beginning of its frame, which may
// end in the middle of the body.
func ReadEnvelopeHead(head []byte) (Envelope, error) {
	if len(head) == 0 || Kind(head[0]) != KindMessage {
		return Envelope{}, ErrMalformed
	}
	m, err := ReadMessage(head[1:])
	if err == nil {
		err = (*NameTable)(nil).Expand(&m)
	}
	if err != nil {
		return Envelope{}, err
	}
	return m.Envelope()
}

// Expand replaces the indexes in m by the full receiver, sender and type name. It fails if an index
// isn't in t.
func (t *NameTable) Expand(m *Message) error {
	key := func(kind int, at uint64) ([]byte, error) {
		if t == nil || at >= uint64(len(t.Keys[kind])) {
			return nil, fmt.Errorf("%w: index %d of kind %d is not in the table", ErrMalformed, at, kind)
		}
		return []byte(t.Keys[kind][at]), nil
	}
	if m.Flags&TargetForm == TargetIndex {
		b, err := key(TableTargets, m.TargetAt)
		if err != nil {
			return err
		}
		m.Flags, m.Target = m.Flags&^TargetForm|b[0], b[1:]
	}
	if m.Flags&SenderForm == SenderIndex {
		b, err := key(TableSenders, m.SenderAt)
		if err != nil {
			return err
		}
		m.Flags, m.Sender = m.Flags&^SenderForm|b[0], b[1:]
	}
	if m.Flags&NameIndex != 0 {
		b, err := key(TableNames, m.NameAt)
		if err != nil {
			return err
		}
		m.Flags, m.Name = m.Flags&^NameIndex, b
	}
	return nil
}

// append appends m as a complete frame. m must not contain name table indexes.
func (m *Message) append(b []byte) []byte {
	start := len(b)
	b = append(BeginFrame(b, KindMessage), m.Flags)
	b = append(append(b, m.Target...), m.Sender...)
	b = wire.AppendBytes(b, m.Name)
	if m.Flags&withExtras != 0 {
		b = wire.AppendBytes(b, m.Extras)
	}
	return EndFrame(append(b, m.Body...), start)
}
