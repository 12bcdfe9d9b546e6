package codec

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Append appends msg with its name and length, for a value inside another message. msg may
// be nil. On error it returns b unchanged.
func (r *Registry) Append(s Scope, b []byte, msg any) ([]byte, error) {
	if msg == nil {
		return wire.AppendString(b, ""), nil
	}
	if s.depth() >= MaxDepth {
		return b, fmt.Errorf("append %T: %w: %d levels", msg, ErrTooDeep, MaxDepth)
	}
	s.nesting++
	t, err := r.Of(msg)
	if err != nil {
		return b, err
	}
	start := len(b)
	out := wire.AppendString(b, t.name)
	mark := len(out)
	out = append(out, 0) // most lengths fit into this byte; prefixLength makes room for longer ones
	out, err = t.Append(s, out, msg)
	if err != nil {
		return b[:start], err
	}
	return prefixLength(out, mark), nil
}

// prefixLength writes the length of the bytes that follow the byte at mark.
func prefixLength(b []byte, mark int) []byte {
	n := len(b) - mark - 1
	if n < 0x80 {
		b[mark] = byte(n)
		return b
	}
	var length [binary.MaxVarintLen64]byte
	width := binary.PutUvarint(length[:], uint64(n))
	b = slices.Grow(b, width-1)[:len(b)+width-1]
	copy(b[mark+width:], b[mark+1:mark+1+n])
	copy(b[mark:], length[:width])
	return b
}

// Read decodes the value that Append wrote at the start of b, and returns the bytes after
// it. If the value can't be decoded, it returns them along with the error; if b ends inside
// the value, it returns none. The value keeps no part of b.
func (r *Registry) Read(s Scope, b []byte) (msg any, rest []byte, err error) {
	from := wire.NewReader(b)
	name := from.Bytes()
	if err := from.Err(); err != nil {
		return nil, nil, err
	}
	if len(name) == 0 {
		return nil, from.Rest(), nil
	}
	body := from.Bytes()
	if err := from.Err(); err != nil {
		return nil, nil, err
	}
	rest = from.Rest()
	if s.depth() >= MaxDepth {
		return nil, rest, fmt.Errorf("read %q: %w: %d levels", name, ErrTooDeep, MaxDepth)
	}
	s.nesting++
	t, ok := r.tables().byName[string(name)]
	if !ok {
		return nil, rest, &UnregisteredError{Name: string(name)}
	}
	msg, err = t.Decode(s, body)
	return msg, rest, err
}
