package proto

import (
	"encoding/binary"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/wire"
)

// Size limits for large messages, which are sent in parts. All are in bytes.
const (
	LargeMessageMax = 1 << 30  // upper bound for any node's limit on the message size
	InitialCredit   = 64 << 10 // bytes that may be sent before the receiver grants credit
	// CreditWindow is how many bytes may be in flight once the receiving node has reserved memory
	// for the message.
	CreditWindow  = 1 << 20
	PartMax       = 64 << 10                  // maximum number of message bytes in one part
	PartHeaderMax = 1 + binary.MaxVarintLen64 // maximum size of a part's flags and length fields
)

// Flags in the first byte of a part of a large message.
const (
	partFirst = 1 << 0 // marks the first part, which includes the total length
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

// Assembly reassembles the large messages that arrive in parts on one connection. It also computes
// the flow-control credit for the sender. Its memory grows as bytes arrive, regardless of the
// announced length.
type Assembly struct {
	max int // maximum size of one message in bytes

	// parts holds the bytes collected so far of the message that is arriving.
	parts    recycle.Collector
	have     int  // bytes of the current message that have arrived
	total    int  // length of the current message; 0 between messages
	reserved bool // set once the sender may send the whole current message
	discards bool // set if the rest of the current message is being discarded

	// got is the total number of payload bytes received on the connection, across all large
	// messages. It is used for flow control.
	got     uint64
	granted uint64 // total payload bytes that the sender is allowed to send
}

// NewAssembly returns an assembly that accepts messages of up to max bytes.
func NewAssembly(max int) *Assembly { return &Assembly{max: max, granted: InitialCredit} }

// Add handles the body b of the next part frame. After the last part it returns the complete
// message, as a frame without its length prefix; otherwise it returns nil. For a discarded message
// it only returns the start. The caller owns the result, and may recycle it.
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
	if a.discards {
		data = nil
	}
	if whole < a.total {
		a.parts.Add(data)
		a.have = whole
		return nil, nil
	}
	a.have, a.total, a.reserved, a.discards = 0, 0, false, false
	return a.parts.Join(data), nil
}

// Discard drops the remaining parts of the current message as they arrive, so no memory has to be
// reserved for it. After the last part, Add returns the bytes that had arrived before Discard.
func (a *Assembly) Discard() { a.discards, a.reserved = true, true }

// Grant returns the total number of payload bytes that the sender may send on the connection, and
// whether to send that credit now. The credit doesn't grow while the current message waits for
// [Assembly.Reserve].
func (a *Assembly) Grant() (uint64, bool) {
	upTo := a.got + InitialCredit
	if a.total > 0 {
		if !a.reserved {
			return a.granted, false
		}
		upTo = a.got + CreditWindow
	}
	// Skip small increases, so that small parts don't each cause a credit frame.
	if upTo < a.granted+InitialCredit/2 {
		return a.granted, false
	}
	a.granted = upTo
	return upTo, true
}

// Head returns the start of the message that is arriving, which includes its first part.
func (a *Assembly) Head() []byte { return a.parts.Head() }

// Length returns the length of the message that is arriving, 0 if there is none.
func (a *Assembly) Length() int { return a.total }

// Received returns the total number of payload bytes that have arrived on the connection.
func (a *Assembly) Received() uint64 { return a.got }

// Reserve records that memory has been reserved for the current message, so that Grant allows the
// sender to continue.
func (a *Assembly) Reserve() { a.reserved = true }

// Discarded reports whether the message that is arriving is discarded.
func (a *Assembly) Discarded() bool { return a.discards }
