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
	// Merge returns a value with the changes of both the receiver and o. It fails if o is of
	// another kind. It returns an [UnknownSetError] if only one of the values refers to a set of
	// retired replicas that p lacks. p may be nil if both values refer to the same sets.
	Merge(o Value, p *RetiredSets) (Value, error)
	// Append appends the encoded value to b. Equal values have equal bytes.
	Append(b []byte) []byte
}

// Whole converts v, which may be a delta, to a whole value that a node can store. A delta is merged
// into an empty value. Whole returns an [UnknownSetError] if v refers to a set of retired replicas
// that p lacks.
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

// Same cheaply reports whether b is unchanged from a, where b is typically the result of merging
// something into a. It compares the entries of sets and maps by pointer, so it may return false for
// equal values that were built separately.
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

// Equal reports whether a and b, which may be nil, have the same encoding. It doesn't visit the entries
// that two sets or maps share.
func Equal(a, b Value) bool {
	if a == nil || b == nil || a.Kind() != b.Kind() {
		return a == nil && b == nil
	}
	switch a := a.(type) {
	case Grow:
		return equalEntries(a.elements, b.(Grow).elements, appendNothing)
	case Keyed:
		b := b.(Keyed)
		return slices.Equal(a.appendHeader(nil), b.appendHeader(nil)) && equalEntries(a.entries, b.entries, cells.append)
	}
	return slices.Equal(a.Append(nil), b.Append(nil))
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
func ReadFrom(r *wire.Reader) Value { return ReadLike(r, nil) }

// ReadLike is like [ReadFrom], but a set or a map shares its unchanged entries with like, which may be
// nil. If like is a similar version of the value, that saves most allocations, and a merge of the two
// visits only their differences.
func ReadLike(r *wire.Reader, like Value) Value {
	switch kind := Kind(r.Byte()); kind {
	case KindCounter:
		return readCounter(r)
	case KindRegister:
		return readRegister(r)
	case KindGrow:
		g, _ := like.(Grow)
		return readGrow(r, g)
	case KindKeyed:
		k, _ := like.(Keyed)
		return readKeyed(r, k)
	default:
		r.Fail("value of kind %d", kind)
		return Grow{}
	}
}
