package proto

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Extras travel with a message beside its body. Each entry has a kind, a length and its
// bytes. Unknown kinds are skipped, so later versions can add some.
const (
	extraTrace    = 1
	extraTimeout  = 2
	extraHandled  = 3 // an actor has handled the request of the ask, and forwards it; no bytes
	extraMetadata = 4
	maxExtras     = 1 << 10 // bytes in total
)

// AppendExtras appends the extras, if there are any, to a frame that lacks only its body. The
// trace has at most wire.TraceMax bytes. timeout is how much longer the asker waits; 0: none.
func AppendExtras(b []byte, t actor.Trace, timeout time.Duration) []byte {
	if t == "" && timeout <= 0 {
		return b
	}
	b[HeaderSize+1] |= withExtras
	if t == "" { // most asks
		at := len(b)
		b = appendTimeout(append(b, 0), timeout)
		b[at] = byte(len(b) - at - 1) // a byte holds the length
		return b
	}
	var room [wire.TraceMax + 2*binary.MaxVarintLen64]byte
	extras := wire.AppendString(append(room[:0], extraTrace), string(t))
	if timeout > 0 {
		extras = appendTimeout(extras, timeout)
	}
	return wire.AppendBytes(b, extras)
}

// AppendForwardedExtras is AppendExtras for the request of an ask that an actor has handled. timeout is above 0.
func AppendForwardedExtras(b []byte, t actor.Trace, timeout time.Duration) []byte {
	b[HeaderSize+1] |= withExtras
	extras := appendTimeout([]byte{extraHandled, 0}, timeout)
	if t != "" {
		extras = wire.AppendString(append(extras, extraTrace), string(t))
	}
	return wire.AppendBytes(b, extras)
}

// AppendExtrasWithMetadata is AppendExtras, or AppendForwardedExtras, for a message with metadata.
func AppendExtrasWithMetadata(b []byte, c wire.Carried, timeout time.Duration, forwarded bool) []byte {
	b[HeaderSize+1] |= withExtras
	var room [maxExtras]byte
	extras := room[:0]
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

// IsForwarded reports whether the extras of a message are from AppendForwardedExtras.
func (m *Message) IsForwarded() bool { return len(m.Extras) > 0 && m.Extras[0] == extraHandled }

func appendTimeout(b []byte, timeout time.Duration) []byte {
	micros := (uint64(timeout) + 999) / 1000 // rounded up: the receiver must not give up before the asker
	at := len(b) + 1
	b = wire.AppendUvarint(append(b, extraTimeout, 0), micros)
	b[at] = byte(len(b) - at - 1) // a byte holds the length
	return b
}

// readExtras reads the extras of a message. It returns them as sent, and the entries
// that it knows. If a kind occurs twice, the first entry counts.
func readExtras(r *wire.Reader) (extras, trace, metadata []byte, timeout time.Duration) {
	extras = r.Bytes()
	if len(extras) > maxExtras {
		r.Fail("extras of %d bytes", len(extras))
		return nil, nil, nil, 0
	}
	if len(extras) > 2 && extras[0] == extraTimeout && extras[1] < 0x80 && int(extras[1]) == len(extras)-2 { // most asks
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
