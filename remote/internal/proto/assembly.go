package proto

import (
	"encoding/binary"
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// Sizes of messages in parts, in bytes.
const (
	LargeMessageMax = 1 << 30                   // no node takes a larger message
	InitialCredit   = 64 << 10                  // may be sent on a stream before any credit arrives
	CreditWindow    = 1 << 20                   // how far a sender may get ahead once the receiver has room for the message
	PartMax         = 64 << 10                  // bytes of a message in one part
	PartHeaderMax   = 1 + binary.MaxVarintLen64 // flags and length
)

// Flags of a part.
const (
	partFirst = 1 << 0 // the length of the whole message follows
	partLast  = 1 << 1
)

// AppendPart appends the frame that carries n bytes of a message, starting at offset at.
func AppendPart(b, message []byte, at, n int) []byte {
	flags := byte(0)
	if at == 0 {
		flags |= partFirst
	}
	if at+n == len(message) {
		flags |= partLast
	}
	start := len(b)
	b = append(BeginFrame(b, KindPart), flags)
	if at == 0 {
		b = wire.AppendUvarint(b, uint64(len(message)))
	}
	return EndFrame(append(b, message[at:at+n]...), start)
}

// Assembly is the receiving half of the stream for large messages. It joins parts, counts
// credit, and never holds more of a message than has arrived.
type Assembly struct {
	max int // bytes of one message

	// Of the message that is arriving:
	buf      []byte
	have     int  // bytes that have arrived
	total    int  // its length; 0: no message is arriving
	reserved bool // there is room for all of it
	discards bool // the rest is not kept

	// Of the stream, in bytes of parts:
	got     uint64 // have arrived
	granted uint64 // the sender may send
}

// NewAssembly returns an assembly that takes messages of up to max bytes.
func NewAssembly(max int) *Assembly { return &Assembly{max: max, granted: InitialCredit} }

// Add takes the fields of the next part. With the last part it returns the message: a
// frame without its header, or only the beginning of it if the message is discarded. The
// slice is valid until the next part.
func (a *Assembly) Add(b []byte) (message []byte, err error) {
	r := wire.NewReader(b)
	flags := r.Byte()
	if first := flags&partFirst != 0; first != (a.total == 0) {
		return nil, fmt.Errorf("%w: part with flags %d while %d bytes of a message are missing", ErrMalformed, flags, a.total-a.have)
	}
	if a.total == 0 {
		total := r.Uvarint()
		if r.Err() == nil && (total == 0 || total > uint64(a.max)) {
			return nil, fmt.Errorf("%w: a message of %d bytes in parts, at most %d", ErrTooLarge, total, a.max)
		}
		a.total = int(total)
	}
	data := r.Rest()
	if err := r.Err(); err != nil {
		return nil, err
	}
	a.got += uint64(len(data))
	whole := a.have + len(data)
	switch {
	case len(data) == 0:
		return nil, fmt.Errorf("%w: an empty part", ErrMalformed)
	case a.got > a.granted:
		return nil, fmt.Errorf("%w: %d bytes of parts, granted %d", ErrMalformed, a.got, a.granted)
	case whole > a.total || (flags&partLast != 0) != (whole == a.total):
		return nil, fmt.Errorf("%w: %d bytes of a message of %d in parts with flags %d", ErrMalformed, whole, a.total, flags)
	}
	if !a.discards {
		a.buf = append(a.buf, data...)
	}
	a.have = whole
	if whole < a.total {
		return nil, nil
	}
	message = a.buf
	a.buf, a.have, a.total, a.reserved, a.discards = nil, 0, 0, false, false
	return message, nil
}

// Discard drops the rest of the message that is arriving. When the message ends, Add
// returns the bytes that had arrived before. No room is needed for it.
func (a *Assembly) Discard() { a.discards, a.reserved = true, true }

// Grant returns how many bytes of parts the sender may send in total, and whether to tell
// it now. The sender may get far ahead only with a message that there is room for.
func (a *Assembly) Grant() (uint64, bool) {
	upTo := a.got + InitialCredit
	if a.total > 0 {
		if !a.reserved {
			return a.granted, false
		}
		upTo = a.got + CreditWindow
	}
	if upTo < a.granted+InitialCredit/2 {
		return a.granted, false
	}
	a.granted = upTo
	return upTo, true
}

// Head returns the bytes kept of the message that is arriving.
func (a *Assembly) Head() []byte { return a.buf }

// Length returns the length of the message that is arriving, 0 if there is none.
func (a *Assembly) Length() int { return a.total }

// Received returns how many bytes of parts have arrived on the stream.
func (a *Assembly) Received() uint64 { return a.got }

// Reserve notes that there is room for the message that is arriving.
func (a *Assembly) Reserve() { a.reserved = true }

// Discarded reports whether the message that is arriving is discarded.
func (a *Assembly) Discarded() bool { return a.discards }
