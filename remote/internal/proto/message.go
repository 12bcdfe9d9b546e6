package proto

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Form is how messages are written on a stream. It is immutable, and compared by its
// address: a message written for another stream is written again.
type Form struct {
	S2    int        // bodies from this length on are compressed; 0: none is
	Table *NameTable // nil: none
}

// BareForm is the form of messages that wait for a stream. Every peer can read it.
var BareForm = &Form{}

// AppendMessage appends the frame of a message up to its body. self is the sending node. If
// the sender is an ask, ask is its number and from is ignored; otherwise ask is 0.
func AppendMessage(b []byte, self Identity, f *Form, to, from actor.Location, ask uint64, name string) []byte {
	start := len(b)
	b = append(BeginFrame(b, KindMessage), 0)
	b, target := f.AppendTarget(b, to)
	b, rest := f.AppendRest(b, self, from, ask, name)
	b[start+HeaderSize+1] = target | rest
	return b
}

// AppendRest appends the fields between the receiver and the body. It returns their
// flags.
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

// AppendName appends the name of a type, by its index if it has one, and returns its flag.
func (f *Form) AppendName(b []byte, name string) ([]byte, byte) {
	if i, ok := f.Table.name(name); ok {
		return wire.AppendUvarint(b, uint64(i)), NameIndex
	}
	return wire.AppendString(b, name), 0
}

// AppendAsk appends the path and the ID of an ask of this node. Asks are in no table, since
// each sends only one message.
func AppendAsk(b []byte, n uint64) []byte {
	at := len(b)
	b = wire.AppendAskPath(append(b, 0), n)
	b[at] = byte(len(b) - at - 1) // a byte holds its length
	return wire.AppendID(b, n)
}

// AppendTarget appends the receiver, by its index if it has one, and returns its flags.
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

// Compress replaces the body, which begins at offset at, by its compressed form if that
// is shorter. It uses the memory of scratch, and returns it for the next call.
func (f *Form) Compress(b []byte, at int, scratch []byte) (out, used []byte) {
	body := b[at:]
	if f.S2 == 0 || len(body) < f.S2 {
		return b, scratch
	}
	if most := s2.MaxEncodedLen(len(body)); cap(scratch) < most {
		scratch = make([]byte, most)
	}
	packed := s2.Encode(scratch[:cap(scratch)], body)
	if len(packed) >= len(body)-len(body)/16 || len(body) > maxUnpacked(len(packed)) {
		return b, scratch // too little gain, or so much that the receiver would refuse to unpack it
	}
	b[HeaderSize+1] |= BodyS2
	return append(b[:at], packed...), scratch
}

// Message has the fields of a message as they are in its frame: by name or by index. Its
// slices are parts of the frame, or of a table's entry.
type Message struct {
	Flags  byte
	Target []byte // its key, if by name
	Sender []byte
	Name   []byte
	Extras []byte // as they are on the wire; nil: none
	Body   []byte // as it is on the wire

	Trace    []byte        // part of the extras
	Metadata []byte        // part of the extras
	Timeout  time.Duration // from the extras: how much longer the asker waits; 0: unknown

	TargetAt, SenderAt, NameAt uint64 // index in the table, if by index

	target, sender refName // what Read has found in Target and Sender, so that an ask's name is parsed once
}

// ReadMessage reads the fields of a message.
func ReadMessage(b []byte) (Message, error) {
	var m Message
	err := m.Read(b)
	return m, err
}

// IsAllIndexed reports whether the fields of a message begin with three indexes of one byte
// each. Once there is a table, most messages do.
func IsAllIndexed(b []byte) bool {
	return len(b) > 3 && b[0] == allIndexed && b[1]|b[2]|b[3] < 0x80
}

// Read is ReadMessage into m, which must be empty.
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

// Envelope returns the fields of a message whose indexes are expanded.
func (m *Message) Envelope() (Envelope, error) {
	var e Envelope
	e.Name, e.Body, e.Trace = m.Name, m.Body, m.Trace
	if err := e.ReadTarget(m); err != nil {
		return e, err
	}
	return e, e.From.Read(m)
}

// ReadTarget reads the receiver of a message that names it without an index.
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

// Read reads the sender of a message that names it without an index.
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

// Unpack decompresses a body. It fails if the result has more than most bytes.
func Unpack(body []byte, most int) ([]byte, error) {
	n, err := s2.DecodedLen(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	case n > most:
		return nil, fmt.Errorf("%w: a compressed body of %d bytes, at most %d", ErrTooLarge, n, most)
	case n > maxUnpacked(len(body)):
		return nil, fmt.Errorf("%w: %d bytes are said to be a compressed body of %d", ErrMalformed, len(body), n)
	}
	out, err := s2.Decode(nil, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return out, nil
}

// maxUnpacked limits the size of a decompressed body to a multiple of the n bytes that have
// arrived.
func maxUnpacked(n int) int { return max(64<<10, 64*n) }

// Rewrite returns the frame of a message without indexes, and without compression if the
// receiver can't decompress.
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

// ReadEnvelope reads and decompresses a message without indexes.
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

// TargetUID returns the incarnation that a message without indexes is for, 0 if it is for any.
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

// Expand replaces the indexes in a message by their keys.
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

// append appends the frame of a message without indexes.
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
