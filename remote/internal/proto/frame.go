package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Magic opens every connection in both directions. So a program that isn't a node is
// turned away at its first bytes.
const Magic = "TRP1"

// Sizes in bytes. Those of frames don't include the header.
const (
	FrameMaxDefault = 256 << 10
	SmallFrameMax   = 4 << 10   // until the handshake is done, and on the reply stream
	HeaderSize      = 4         // the length before each frame
	partialKept     = 128 << 10 // capacity for incomplete frames that is kept for reuse
)

// Kind is the first byte of a frame. The numbers are on the wire.
type Kind byte

// The kinds of frames. The reply stream is the direction from the acceptor to the dialer.
const (
	KindHello      Kind = 1  // dialer: who it is and which address it wants
	KindWelcome    Kind = 2  // acceptor: who it is
	KindRefusal    Kind = 3  // acceptor: why it refuses
	KindChallenge  Kind = 4  // acceptor: asks for a proof of the secret
	KindProof      Kind = 5  // dialer: the proof
	KindPosition   Kind = 9  // how many messages came before this stream
	KindMessage    Kind = 10 // a message for an actor
	KindSystem     Kind = 11 // a system message, numbered
	KindAck        Kind = 12 // reply stream: system messages up to n have arrived
	KindNack       Kind = 13 // reply stream: the same, and the next one is missing
	KindPing       Kind = 14 // asks for a sign of life
	KindPong       Kind = 15 // reply stream: the answer
	KindGoodbye    Kind = 16 // the sender's system is stopping; nothing follows
	KindGoodbyeAck Kind = 17 // reply stream: everything before the goodbye has arrived
	KindPart       Kind = 18 // large stream: part of a message
	KindCredit     Kind = 19 // reply stream: how many bytes of parts may be sent in total
	KindTable      Kind = 20 // reply stream: the names that have an index
	KindTableTaken Kind = 21 // from here on, indexes refer to that table
	KindReceived   Kind = 22 // reply stream: messages up to n have been read
	KindStopped    Kind = 23 // reply stream: the same, and no more will be read
	KindLifeline   Kind = 24 // reply stream of a lifeline: the addresses that the acceptor sees
)

// Reasons to refuse input.
var (
	ErrTooLarge  = errors.New("frame too large")
	ErrMagic     = errors.New("the other end does not speak this protocol")
	ErrMalformed = errors.New("malformed frame")
)

// BeginFrame appends the header and the kind. Append the frame's fields next, then call
// EndFrame.
func BeginFrame(b []byte, kind Kind) []byte {
	return append(b, 0, 0, 0, 0, byte(kind))
}

// EndFrame fills in the length of the frame that begins at start and ends with b.
func EndFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-HeaderSize))
	return b
}

// Splitter cuts a stream of bytes into frames. It expects the magic first. It buffers at
// most one incomplete frame, and never more than has arrived.
type Splitter struct {
	Max int // size limit of a frame; it may be raised between frames

	greeted bool // the magic has arrived
	partial []byte
	count   uint64 // complete frames
	left    int    // bytes of the piece being fed that follow the current frame
}

// Unread returns the part of b that Feed hasn't reached, if the function for a frame never
// returned. b is the piece that was being fed.
func (f *Splitter) Unread(b []byte) []byte { return b[len(b)-f.left:] }

// Incomplete returns the number of the frame that has partly arrived, 0 if there is none.
func (f *Splitter) Incomplete() uint64 {
	if len(f.partial) == 0 {
		return 0
	}
	return f.count + 1
}

// Feed takes the next bytes and calls each for every complete frame, without its header.
// The slice is valid during the call. Feed stops at the first error.
func (f *Splitter) Feed(b []byte, each func(frame []byte) error) error {
	for len(f.partial) > 0 {
		need, err := f.missing()
		if err != nil {
			return err
		}
		n := min(need, len(b))
		f.partial = append(f.partial, b[:n]...)
		b = b[n:]
		if n < need && !f.greeted {
			return checkMagic(f.partial) // at once: there may never be more input
		}
		if n < need {
			return nil
		}
		if need, err = f.missing(); err != nil || need > 0 {
			if err != nil {
				return err
			}
			continue
		}
		f.left = len(b)
		if err := f.complete(each); err != nil {
			return err
		}
	}
	return f.direct(b, each)
}

// missing returns how many more bytes the partial frame needs, or its header if that is
// incomplete.
func (f *Splitter) missing() (int, error) {
	if !f.greeted {
		if err := checkMagic(f.partial); err != nil {
			return 0, err
		}
		return len(Magic) - len(f.partial), nil
	}
	if len(f.partial) < HeaderSize {
		return HeaderSize - len(f.partial), nil
	}
	n, err := f.length(f.partial)
	return HeaderSize + n - len(f.partial), err
}

func (f *Splitter) complete(each func([]byte) error) error {
	if !f.greeted {
		f.greeted = true
		f.partial = f.partial[:0]
		return nil
	}
	frame := f.partial[HeaderSize:]
	f.partial = f.partial[:0]
	f.count++
	err := each(frame)
	if cap(f.partial) > partialKept {
		f.partial = nil // one large frame must not hold its memory forever
	}
	return err
}

// direct handles the complete frames in b without copying them, and buffers the rest.
func (f *Splitter) direct(b []byte, each func([]byte) error) error {
	if !f.greeted && len(b) > 0 {
		if err := checkMagic(b); err != nil {
			return err
		}
		if len(b) < len(Magic) {
			f.partial = append(f.partial, b...)
			return nil
		}
		f.greeted = true
		b = b[len(Magic):]
	}
	for len(b) >= HeaderSize {
		n, err := f.length(b)
		if err != nil {
			return err
		}
		if len(b) < HeaderSize+n {
			break
		}
		f.count++
		f.left = len(b) - HeaderSize - n
		if err := each(b[HeaderSize : HeaderSize+n]); err != nil {
			return err
		}
		b = b[HeaderSize+n:]
	}
	f.partial = append(f.partial, b...)
	return nil
}

// length reads and checks the length before anything is allocated for the frame. It reads
// the limit each time, because Max grows when the handshake is done.
func (f *Splitter) length(b []byte) (int, error) {
	n := binary.BigEndian.Uint32(b)
	if n == 0 {
		return 0, fmt.Errorf("%w: no bytes", ErrMalformed)
	}
	if uint64(n) > uint64(f.Max) {
		return 0, fmt.Errorf("%w: %d bytes, at most %d", ErrTooLarge, n, f.Max)
	}
	return int(n), nil
}

func checkMagic(b []byte) error {
	n := min(len(b), len(Magic))
	if string(b[:n]) != Magic[:n] {
		return fmt.Errorf("%w: it begins with %q", ErrMagic, b[:min(len(b), 10)])
	}
	return nil
}

// EachFrame calls f for every frame in a buffer, with its header.
func EachFrame(b []byte, f func(kind Kind, frame []byte)) {
	for len(b) > 0 {
		n := HeaderSize + int(binary.BigEndian.Uint32(b))
		f(Kind(b[HeaderSize]), b[:n])
		b = b[n:]
	}
}
