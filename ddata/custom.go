package ddata

import (
	"cmp"
	"iter"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Merger is implemented by a user-defined CRDT type V that is replicated in a [Custom]. Merge must
// be commutative, associative and idempotent, because nodes receive changes in any order, and more
// than once. Consequently every change must add information: if a change merely drops something
// from the value, the next merge undoes that change. Check your type with ddatatest.Laws.
type Merger[V any] interface {
	// Merge returns a value that contains the changes of the receiver and of other. It must modify
	// neither of them.
	Merge(other V) V
}

// Custom replicates a value of the user-defined CRDT type V. Register V with the system's registry.
// Only nodes that use the value need to know its type; other nodes replicate the encoded bytes. The
// zero Custom holds the zero V.
//
// Each read decodes the value. If nodes run two versions of a program, the older version may drop
// fields of V that it doesn't know, so deploy a new field to all nodes before you use it.
type Custom[V Merger[V]] struct{ v untyped }

// A Custom is represented as a set of parts, each an encoded V. Users see the result of merging all
// parts. Replication only merges the sets, so it doesn't need the Go type. A change may absorb
// existing parts, which are then removed from the set.

func (c Custom[V]) wrap(v untyped) Custom[V] { return Custom[V]{v} }
func (Custom[V]) kind() crdt.Kind            { return crdt.KindKeyed }
func (c Custom[V]) unwrap() untyped          { return c.v }
func (c Custom[V]) typeName(reg *codec.Registry) (string, error) {
	name, err := nameOf[V](reg)
	return "Custom of " + name, err
}
func (Custom[V]) canonicalizer(codec.Scope) canonicalizer { return nil }
func (c Custom[V]) render() any                           { return c.Value() }

// Value decodes and returns the current value, with the concurrent changes merged.
func (c Custom[V]) Value() (value V) {
	c.v.observe()
	first := true
	for part := range elements[V](c.v, as[crdt.Keyed](c.v).All()) {
		if first {
			value, first = part, false
		} else {
			value = value.Merge(part)
		}
	}
	return value
}

// Since yields the changes that c contains and that earlier, a previous value of the same key,
// lacks. Merging them into earlier.Value() produces c.Value(). They may repeat changes that earlier
// already contains, but on average their size depends on the amount of change, not on the size of
// the value. Use Since to keep a large decoded value up to date. earlier may be the zero Custom.
//
// Unlike Value, Since doesn't make a running [Key.Update] read the key from other nodes first.
func (c Custom[V]) Since(earlier Custom[V]) iter.Seq[V] {
	return elements[V](c.v, partsSince(c.v.value, earlier.v.value))
}

// partsSince yields the encoded parts of a Custom's value that its earlier value lacks.
func partsSince(value, earlier crdt.Value) iter.Seq[string] {
	return func(yield func(string) bool) {
		all, _ := value.(crdt.Keyed)
		known, _ := earlier.(crdt.Keyed)
		for part := range all.All() {
			if !known.Has(part) && !yield(part) {
				return
			}
		}
	}
}

// Err returns an error if this node can't decode some of the changes, which Value and Since then
// omit. [Key.Get] fails in that case, so Err is for a Custom in a map, a message or an [Entity].
func (c Custom[V]) Err() error { return c.errSince(nil) }

func (Custom[V]) needsCheck() bool { return true }
func (c Custom[V]) errSince(checked crdt.Value) error {
	return decodeAll[V](c.v, partsSince(c.v.value, checked))
}

// smallPart is the size in bytes up to which [Custom.Merge] always combines an existing part of the
// value with the new change.
const smallPart = 200

// Merge returns c with change merged into it. change may be a complete new value or only a delta. A
// delta causes less network traffic if the value is large.
func (c Custom[V]) Merge(change V) Custom[V] {
	text, ok := encode(&c.v, change)
	if !ok || as[crdt.Keyed](c.v).Has(text) {
		c.v.omitted = true
		return c
	}
	// Absorb the existing parts, smallest first, until a part is more than twice as large as the
	// total so far. This keeps the number of parts low, while most changes send little more than
	// their delta.
	parts := slices.SortedStableFunc(as[crdt.Keyed](c.v).All(), func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	size, taken := len(text), []string(nil)
	for _, part := range parts {
		if len(part) > max(2*size, smallPart) {
			break
		}
		// A part that can't be decoded stays as it is, so the change loses nothing.
		if value, err := tryDecode[V](c.v, part); err == nil {
			change, size, taken = change.Merge(value), size+len(part), append(taken, part)
		}
	}
	if len(taken) > 0 {
		if text, ok = encode(&c.v, change); !ok {
			return c
		}
	}
	for _, part := range taken {
		next, delta := as[crdt.Keyed](c.v).Remove(part)
		c.v = c.v.changed(next, delta)
	}
	next, delta := as[crdt.Keyed](c.v).Put(c.v.me(), text, nil)
	c.v = c.v.changed(next, delta)
	return c
}
