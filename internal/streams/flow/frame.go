package flow

import (
	"bytes"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// Kind is the kind of a [Frame]. The numbers are on the wire. Frames of unknown kinds are ignored.
type Kind uint8

// The kinds of frames. Each comment names the fields of [Frame] that the kind uses.
const (
	// Credit is the receiver's acknowledgement. Received is the number of batches that have arrived
	// without a gap, Consumed is how many of those are consumed, and Window is how much may be sent
	// beyond the consumed ones. A reply to a probe echoes Probe and Sent. NeedsNoProbes is set if the
	// receiver needs no probes to know that the sender is alive.
	Credit Kind = 1
	// Batch carries Count elements, of Size bytes in total, from the sender. Seq numbers the
	// batches from 0. The final batch has Last set, and the producer's error in Err. If WantsCredit
	// is set, the receiver sends a Credit once the batch is consumed.
	Batch Kind = 2
	// Probe is the sender's request for a Credit frame. The field Sent is the number of batches
	// sent so far, and the field Probe numbers the probes from 1.
	Probe Kind = 3
	// Close is sent by either side to end the stream with the error Err. A nil Err means that the
	// receiver has consumed everything.
	Close Kind = 4
	// Closed acknowledges a Close.
	Closed Kind = 5
)

// Window is an amount of stream data, measured both in elements and in bytes.
type Window struct{ Elements, Bytes uint64 }

func (w Window) plus(v Window) Window { return Window{w.Elements + v.Elements, w.Bytes + v.Bytes} }

func (w Window) minus(v Window) Window { return Window{w.Elements - v.Elements, w.Bytes - v.Bytes} }

// Reaches reports whether w is at least limit in either measure.
func (w Window) Reaches(limit Window) bool {
	return w.Elements >= limit.Elements || w.Bytes >= limit.Bytes
}

// Quarter returns a quarter of w, rounded up.
func (w Window) Quarter() Window { return Window{(w.Elements + 3) / 4, (w.Bytes + 3) / 4} }

// ElementsMax and BytesMax limit a stream's window. A sender keeps at most this much for
// retransmission, even if the receiver allows more.
const (
	ElementsMax = 1 << 20
	BytesMax    = 16 << 20
)

// Frame is the only type of message that the two sides of a stream exchange. Its Kind determines
// which fields are used.
type Frame struct {
	Kind              Kind
	Last, WantsCredit bool
	// NeedsNoProbes is set in a Credit frame if the receiver needs no probes to know that the sender is
	// alive. It is unrelated to backpressure.
	NeedsNoProbes      bool
	Seq, Count, Size   uint64
	Received, Consumed uint64
	Probe, Sent        uint64
	Window             Window
	Err                error

	// Body holds the encoded elements of a batch; see [Encoder].
	Body []byte
	// Scope is the scope for decoding Body, with the ref translation and the permissions of the
	// connection on which the frame arrived. It is zero in a frame that was never decoded.
	Scope codec.Scope
	// Values holds the batch as a slice of the element type. It is used instead of Body if both
	// sides are in the same actor system.
	Values any
}

func (f *Frame) amount() Window { return Window{f.Count, f.Size} }

// MessageSize implements actor.Sizer.
func (f Frame) MessageSize() int { return len(f.Body) }

// frameMax is the size limit of an encoded [Frame]. It is larger than the limit of any transport.
const frameMax = 1 << 30

// Register registers [Frame].
func Register(reg *codec.Registry) error {
	return codec.Register[Frame](reg, "troupe.stream.frame.v1", codec.MaxSize(frameMax))
}

// BorrowsInput implements wire.Borrower.
func (Frame) BorrowsInput(wire.Borrower) {}

// AppendWire implements codec.Appender.
func (f Frame) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = append(b, byte(f.Kind))
	switch f.Kind {
	case Credit:
		b = appendAll(b, f.Received, f.Consumed, f.Window.Elements, f.Window.Bytes, f.Probe, f.Sent)
		if f.NeedsNoProbes {
			b = append(b, 1)
		}
	case Batch:
		if f.Scope.Registry != nil {
			f.transcode(s)
		}
		b = wire.AppendBool(wire.AppendBool(appendAll(b, f.Seq, f.Count, f.Size), f.Last), f.WantsCredit)
		return appendError(s, wire.AppendBytes(b, f.Body), f.Err)
	case Probe:
		return appendAll(b, f.Probe, f.Sent), nil
	case Close:
		return appendError(s, b, f.Err)
	}
	return b, nil
}

// transcode re-encodes a batch that a gateway forwards, so that the client's permissions apply to
// the elements and their refs are translated. If an element fails, the batch is cut off there and
// ends the stream with the error.
func (f *Frame) transcode(to codec.Scope) {
	var in Decoder
	in.Reset(f)
	out, body := Encoder{Scope: to}, make([]byte, 0, len(f.Body))
	for n := range f.Count {
		element, err := in.Next()
		if err == nil {
			body, err = out.Append(body, element)
		}
		if err != nil {
			f.Count, f.Last, f.Err = n, true, fmt.Errorf("the gateway can't pass on an element: %w", err)
			break
		}
	}
	f.Body = body
}

func appendAll(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = wire.AppendUvarint(b, n)
	}
	return b
}

func appendError(s codec.Scope, b []byte, cause error) ([]byte, error) {
	if cause == nil {
		return wire.AppendBytes(b, nil), nil
	}
	failure, err := actor.Failure{Err: asks.MarkHandled(cause)}.AppendWire(s, nil)
	return wire.AppendBytes(b, failure), err
}

// DecodeWire implements codec.Decoder. The elements stay encoded.
func (f *Frame) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	var failure []byte
	f.Kind = Kind(r.Byte())
	switch f.Kind {
	case Credit:
		f.Received, f.Consumed = r.Uvarint(), r.Uvarint()
		f.Window = Window{r.Uvarint(), r.Uvarint()}
		f.Probe, f.Sent = r.Uvarint(), r.Uvarint()
		f.NeedsNoProbes = bytes.HasPrefix(r.Rest(), []byte{1})
	case Batch:
		f.Seq, f.Count, f.Size, f.Last, f.WantsCredit = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Bool(), r.Bool()
		f.Body, f.Scope, failure = bytes.Clone(r.Bytes()), s, r.Bytes()
		if f.Count > uint64(len(f.Body)) || f.Size > frameMax {
			r.Fail("a batch of %d bytes claims %d elements and %d bytes", len(f.Body), f.Count, f.Size)
		}
	case Probe:
		f.Probe, f.Sent = r.Uvarint(), r.Uvarint()
	case Close:
		failure = r.Bytes()
	}
	if err := r.Err(); err != nil || len(failure) == 0 {
		return err
	}
	var cause actor.Failure
	err := cause.DecodeWire(s, failure)
	f.Err = cause.Err
	return err
}
