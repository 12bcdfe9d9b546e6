package proto

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

// Magic is the first bytes that each end of a connection sends. It lets a node refuse a program
// that speaks another protocol immediately.
const Magic = "TRP1"

// Sizes in bytes. The frame limits don't include the length prefix.
const (
	FrameMaxDefault = 256 << 10
	SmallFrameMax   = 4 << 10 // size limit for handshake frames and the acceptor's replies
	HeaderSize      = 4       // size of the length prefix of each frame
	// RecycledFrom is the size from which an incoming frame may be in a recycled buffer. A Splitter
	// collects smaller frames in a buffer of its own.
	RecycledFrom = 128 << 10
)

// Kind identifies the type of a frame. It is the first byte after the length prefix, so its values
// must not change.
type Kind byte

// The kinds of frames. The dialer is the node that has opened the connection, and the acceptor is
// the other node. A reply is a frame from the acceptor to the dialer.
const (
	KindHello      Kind = 1  // the dialer's identity, and the address that it has dialed
	KindWelcome    Kind = 2  // the acceptor's identity; completes the handshake
	KindRefusal    Kind = 3  // the acceptor's reason for refusing the connection
	KindChallenge  Kind = 4  // the acceptor's request for proof of the shared secret
	KindProof      Kind = 5  // the dialer's proof that it knows the shared secret
	KindPosition   Kind = 9  // number of the lane's messages sent or dropped before this connection
	KindMessage    Kind = 10 // a message for an actor
	KindSystem     Kind = 11 // a system message with its sequence number
	KindAck        Kind = 12 // reply that acknowledges system messages up to a number
	KindNack       Kind = 13 // like KindAck, but also reports the next message as missing
	KindPing       Kind = 14 // request for a KindPong reply
	KindPong       Kind = 15 // reply to a ping
	KindGoodbye    Kind = 16 // the sender's system is stopping; nothing follows
	KindGoodbyeAck Kind = 17 // reply confirming that everything before a goodbye was read
	KindPart       Kind = 18 // one part of a large message
	KindCredit     Kind = 19 // reply with the total bytes of parts that may be sent
	KindTable      Kind = 20 // reply that offers indexes to use in place of frequent names
	KindTableTaken Kind = 21 // the dialer uses the offered name table from this frame on
	KindReceived   Kind = 22 // reply with the number of messages read so far
	KindStopped    Kind = 23 // reply with the final number of messages read
	KindLifeline   Kind = 24 // reply with a lifeline's addresses, as the acceptor sees them
	KindTypes      Kind = 25 // reply with the fingerprint of the acceptor's types after its setup
)

// Errors for invalid input from a peer.
var (
	ErrTooLarge  = errors.New("frame too large")
	ErrMagic     = errors.New("the other end does not speak this protocol")
	ErrMalformed = errors.New("malformed frame")
)

// BeginFrame appends a placeholder for a frame's length prefix, and the kind. Append the frame's
// fields next, and then call [EndFrame].
func BeginFrame(b []byte, kind Kind) []byte {
	return append(b, 0, 0, 0, 0, byte(kind))
}

// EndFrame fills in the length prefix of the frame b[start:], and returns b.
func EndFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-HeaderSize))
	return b
}

// Splitter splits a byte stream, which must start with [Magic], into frames. It buffers at most one
// incomplete frame, and only allocates for bytes that have arrived.
type Splitter struct {
	Max int // size limit of a frame; it may be raised between frames
	// Recycles is set if the buffer of a frame of RecycledFrom bytes or more may be recycled once the
	// frame has been handled.
	Recycles bool

	greeted bool // set once the Magic prefix has been read
	// partial holds the bytes of an incomplete frame that have arrived. For a frame of RecycledFrom
	// bytes or more, it only holds the length prefix, and long holds the rest.
	partial []byte
	long    recycle.Collector
	count   uint64 // number of complete frames read so far
	// left is the number of unprocessed input bytes that follow the frame which Splitter.Feed is
	// currently handling.
	left int
}

// Unread returns the unprocessed remainder of b after a call of Feed with b was aborted, for
// example by runtime.Goexit in its callback.
func (f *Splitter) Unread(b []byte) []byte { return b[len(b)-f.left:] }

// IsLast reports whether the frame that Feed is passing to its callback is the end of the input so
// far.
func (f *Splitter) IsLast() bool { return f.left == 0 }

// Incomplete returns the ordinal, counted from 1, of the frame that has partly arrived, or 0 if
// there is none.
func (f *Splitter) Incomplete() uint64 {
	if len(f.partial) == 0 {
		return 0
	}
	return f.count + 1
}

// Feed processes b, the next bytes of the stream. It calls the function each with every complete
// frame, without the length prefix. The frame is only valid during that call. Feed stops at the
// first error.
func (f *Splitter) Feed(b []byte, each func(frame []byte) error) error {
	for len(f.partial) > 0 {
		need, err := f.missing()
		if err != nil {
			return err
		}
		if f.greeted && len(f.partial) == HeaderSize && need >= RecycledFrom {
			return f.feedLong(b, need-f.long.Len(), each)
		}
		n := min(need, len(b))
		f.partial = append(f.partial, b[:n]...)
		b = b[n:]
		if n < need && !f.greeted {
			return checkMagic(f.partial) // check immediately, because more input may never arrive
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

// feedLong is like Feed while a frame of RecycledFrom bytes or more lacks need bytes.
func (f *Splitter) feedLong(b []byte, need int, each func([]byte) error) error {
	if len(b) < need {
		f.long.Add(b)
		return nil
	}
	frame := f.long.Join(b[:need])
	f.partial, f.left = f.partial[:0], len(b)-need
	f.count++
	err := each(frame)
	if f.Recycles {
		recycle.Put(frame)
	}
	if err != nil {
		return err
	}
	return f.direct(b[need:], each)
}

// missing returns how many bytes f.partial lacks to be a complete frame, or a complete length
// prefix if it is shorter than that.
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
	if cap(f.partial) > RecycledFrom {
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
			if n >= RecycledFrom {
				f.long.Add(b[HeaderSize:])
				b = b[:HeaderSize]
			}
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

// length reads a frame's length prefix from b, and checks it against f.Max before anything is
// allocated for the frame. Max isn't cached, because it is raised after the handshake.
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

// EachFrame calls f for every frame in b, including the frame's length prefix. b must consist of
// complete, valid frames.
func EachFrame(b []byte, f func(kind Kind, frame []byte)) {
	for len(b) > 0 {
		n := HeaderSize + int(binary.BigEndian.Uint32(b))
		f(Kind(b[HeaderSize]), b[:n])
		b = b[n:]
	}
}
