package crdt

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Kind is the type of an encoded value. The numbers must never change.
type Kind uint8

// The types of values.
const (
	KindCounter  Kind = 1
	KindRegister Kind = 2
	KindGrow     Kind = 3
	KindKeyed    Kind = 4
)

// Value is one of this package's types: [Counter], [Register], [Grow] or [Keyed].
type Value interface {
	Kind() Kind
	// Merge returns a value with the changes of both. It fails if o is of another kind, and
	// with an [UnknownSetError] if p misses a set to which only one of them refers. Without
	// such sets, p may be nil.
	Merge(o Value, p *RetiredSets) (Value, error)
	// Append appends the encoded value to b. Equal values have equal bytes.
	Append(b []byte) []byte
}

// Whole returns a value that a node can store. For a delta, this is the delta merged into
// an empty value. It fails with an [UnknownSetError] if p misses a set to which v refers.
func Whole(v Value, p *RetiredSets) (whole Value, err error) {
	if k, ok := v.(Keyed); ok && k.partial {
		return Keyed{}.Merge(k, p)
	}
	Origins(v, func(Replica) {}, func(set uint64) {
		if _, unknown := p.Get(set); unknown != nil {
			err = unknown
		}
	})
	return v, err
}

// Same reports whether a merge into a, with the result b, has changed nothing. It doesn't
// compare elements, so it may return false for equal values with different histories.
func Same(a, b Value) bool {
	switch a := a.(type) {
	case Counter:
		b, ok := b.(Counter)
		return ok && a.retired == b.retired && slices.Equal(a.parts, b.parts)
	case nil:
		return b == nil
	case Register:
		return a == b
	case Grow:
		b, ok := b.(Grow)
		return ok && a.elements.Same(b.elements)
	case Keyed:
		b, ok := b.(Keyed)
		return ok && a.entries.Same(b.entries) && a.prefix == b.prefix && a.seen.retired == b.seen.retired && slices.Equal(a.seen.first, b.seen.first) && slices.Equal(a.seen.rest, b.seen.rest)
	}
	return false
}

func mismatch(a, b Value) error {
	return fmt.Errorf("a value of kind %d can't be merged with one of kind %d: the key was used for two types", a.Kind(), b.Kind())
}

// Append appends a value, preceded by its kind.
func Append(b []byte, v Value) []byte { return v.Append(append(b, byte(v.Kind()))) }

// Read reads a value written by [Append], and returns the rest of b.
func Read(b []byte) (v Value, rest []byte, err error) {
	r := wire.NewReader(b)
	v = ReadFrom(r)
	if err := r.Err(); err != nil {
		return nil, nil, err
	}
	return v, b[len(b)-r.Len():], nil
}

// ReadFrom reads a value written by [Append]. Errors are recorded in r.
func ReadFrom(r *wire.Reader) Value {
	switch kind := Kind(r.Byte()); kind {
	case KindCounter:
		return readCounter(r)
	case KindRegister:
		return readRegister(r)
	case KindGrow:
		return readGrow(r)
	case KindKeyed:
		return readKeyed(r)
	default:
		r.Fail("value of kind %d", kind)
		return Grow{}
	}
}
