package proto

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// The kinds of extras. Extras are optional fields that precede the body of a message, each encoded
// as a kind, a length and a value. Unknown kinds are skipped, so later versions can add more.
const (
	extraTrace    = 1
	extraTimeout  = 2
	extraHandled  = 3 // marks a request that an actor has handled and forwarded
	extraMetadata = 4
	maxExtras     = 1 << 10 // maximum total size of a message's extras, in bytes
)

// AppendExtras appends the trace t and the ask timeout, if either is set, to the message frame in
// b, which must be complete except for its body. t has at most wire.TraceMax bytes. timeout is how
// much longer the asker waits, or 0 if the message isn't an ask.
func AppendExtras(b []byte, t actor.Trace, timeout time.Duration) []byte {
	if t == "" && timeout <= 0 {
		return b
	}
	b[HeaderSize+1] |= withExtras
	if t == "" { // fast path for most asks
		at := len(b)
		b = appendTimeout(append(b, 0), timeout)
		b[at] = byte(len(b) - at - 1) // the length fits into one byte
		return b
	}
	var stackBuf [wire.TraceMax + 2*binary.MaxVarintLen64]byte
	extras := wire.AppendString(append(stackBuf[:0], extraTrace), string(t))
	if timeout > 0 {
		extras = appendTimeout(extras, timeout)
	}
	return wire.AppendBytes(b, extras)
}

// AppendForwardedExtras is like [AppendExtras], but also marks the message as a request that an
// actor has already handled and is forwarding. timeout must be positive.
func AppendForwardedExtras(b []byte, t actor.Trace, timeout time.Duration) []byte {
	b[HeaderSize+1] |= withExtras
	extras := appendTimeout([]byte{extraHandled, 0}, timeout)
	if t != "" {
		extras = wire.AppendString(append(extras, extraTrace), string(t))
	}
	return wire.AppendBytes(b, extras)
}

// AppendExtrasWithMetadata is like [AppendExtras], or like [AppendForwardedExtras] if forwarded is
// set, but also appends the metadata in c.
func AppendExtrasWithMetadata(b []byte, c wire.Carried, timeout time.Duration, forwarded bool) []byte {
	b[HeaderSize+1] |= withExtras
	var stackBuf [maxExtras]byte
	extras := stackBuf[:0]
	if forwarded {
		extras = append(extras, extraHandled, 0)
	}
	if timeout > 0 {
		extras = appendTimeout(extras, timeout)
	}
	if c.Trace != "" {
		extras = wire.AppendString(append(extras, extraTrace), c.Trace)
	}
	extras = wire.AppendString(append(extras, extraMetadata), string(c.Metadata))
	return wire.AppendBytes(b, extras)
}

// IsForwarded reports whether m is the request of an ask that an actor has already handled and then
// forwarded.
func (m *Message) IsForwarded() bool { return len(m.Extras) > 0 && m.Extras[0] == extraHandled }

func appendTimeout(b []byte, timeout time.Duration) []byte {
	micros := (uint64(timeout) + 999) / 1000 // rounded up: the receiver must not give up before the asker
	at := len(b) + 1
	b = wire.AppendUvarint(append(b, extraTimeout, 0), micros)
	b[at] = byte(len(b) - at - 1) // the length fits into one byte
	return b
}

// readExtras reads the optional fields of a message. It returns their raw bytes, and the trace,
// metadata and ask timeout among them. If a kind occurs twice, the first entry is used.
func readExtras(r *wire.Reader) (extras, trace, metadata []byte, timeout time.Duration) {
	extras = r.Bytes()
	if len(extras) > maxExtras {
		r.Fail("extras of %d bytes", len(extras))
		return nil, nil, nil, 0
	}
	// Fast path for a lone timeout, as most asks have.
	if len(extras) > 2 && extras[0] == extraTimeout && extras[1] < 0x80 && int(extras[1]) == len(extras)-2 {
		return extras, nil, nil, readTimeout(extras[2:])
	}
	in := wire.NewReader(extras)
	for in.Len() > 0 && in.Err() == nil {
		kind, value := in.Byte(), in.Bytes()
		if kind == extraTrace && trace == nil && len(value) <= wire.TraceMax {
			trace = value
		}
		if kind == extraMetadata && metadata == nil && len(value) <= wire.MetadataMax {
			metadata = value
		}
		if kind == extraTimeout && timeout == 0 {
			timeout = readTimeout(value)
		}
	}
	if err := in.Err(); err != nil {
		r.Fail("extras: %v", err)
	}
	return extras, trace, metadata, timeout
}

// readTimeout returns the value of an entry of the kind extraTimeout, or 0 if the value is malformed.
func readTimeout(value []byte) time.Duration {
	micros, _ := binary.Uvarint(value)
	return time.Duration(min(micros, math.MaxInt64/1000)) * time.Microsecond
}
