package ddata

import (
	"encoding/json"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Type is one of the CRDTs of this package, such as [ORSet] or [PNCounter]. Their values
// are immutable: a change returns a new value.
type Type[T any] interface {
	// wrap returns the typed value that wraps v.
	wrap(v untyped) T
	// unwrap returns the untyped value inside the typed one.
	unwrap() untyped
	// kind returns the kind of untyped CRDT that represents the value.
	kind() crdt.Kind
	// typeName returns the name of the type, including the types of its elements.
	typeName(reg *codec.Registry) (string, error)
	// canonicalizer returns the function that turns an encoded element or key into this release's
	// encoding of the same value; nil if each value has only one encoding.
	canonicalizer(s codec.Scope) canonicalizer
	// render converts the value for display, for example to a number, a slice or a map with string
	// keys.
	render() any
}

// untyped is a CRDT value whose elements are bytes, together with the changes that were made since
// the value was read. Every CRDT type of this package wraps an untyped.
type untyped struct {
	value crdt.Value // current value, including the changes; nil if never set
	delta crdt.Value // changes since the value was read; nil if there are none
	env   *env       // node's replica id, clock and codecs; nil in a zero value
	err   error      // error of the first change that failed

	key    string     // name of the key that was read, for the log
	origin uint64     // hash that identifies the key that was read; 0 if none
	base   crdt.Value // value as it was read, before any changes
	// many is set if a set or a map was changed more than once. The field delta then holds only the
	// last change, and the method change computes the complete delta.
	many bool
	// omitted is set if a requested change was left out of the delta because it had no effect on
	// this node's value, such as the removal of a missing element.
	omitted bool
	// index maps the alternative encodings of the value's elements to this release's encoding. It
	// is nil if each element has only one encoding.
	index *crdt.Index
	// prior is set in the argument of an update that involves other nodes; see [priorRead].
	prior *priorRead
}

// env holds the replica id, clock and codecs that all CRDT values of a node share. The values are
// copied often, so they only point to it.
type env struct {
	me    crdt.Replica
	clock actor.Clock // timestamps register writes; nil selects a logical clock
	scope codec.Scope
	// update is set in the values that the function of an update derives from its argument.
	update *updateEnv
}

// updateEnv is the env of one call of an update's function; see [modified].
type updateEnv struct {
	env
	// undecodable is the error of the first element that the function has failed to decode. It is
	// atomic because values may be shared between goroutines.
	undecodable atomic.Pointer[error]
}

// observe records that the outcome of the running update, if any, depends on v's content.
func (v *untyped) observe() { v.prior.require(needsValue) }

// me returns the replica id to which changes of v are attributed, or 0 if v is the zero value.
func (v *untyped) me() crdt.Replica {
	if v.env == nil {
		return 0
	}
	return v.env.me
}

// as returns the value as a V, or the zero V if there is no value.
func as[V crdt.Value](v untyped) V {
	value, _ := v.value.(V)
	return value
}

func (v untyped) changed(next, delta crdt.Value) untyped {
	v.apply(next, delta)
	return v
}

// apply sets v's value to next, and records delta as a pending change. It ignores the error of
// Merge, because deltas of one type always merge.
func (v *untyped) apply(next, delta crdt.Value) {
	if v.delta != nil && v.delta.Kind() == crdt.KindKeyed {
		// Merging the deltas of a set or map one by one would take quadratic time, so the method
		// change computes the combined delta at the end.
		v.many = true
	} else if v.delta != nil {
		delta, _ = v.delta.Merge(delta, nil)
	}
	v.value, v.delta = next, delta
}

// change returns one delta with all changes that were made to v since it was read, or nil if there
// are none.
func (v *untyped) change() crdt.Value {
	if !v.many {
		return v.delta
	}
	base, _ := v.base.(crdt.Keyed)
	return as[crdt.Keyed](*v).Since(base, v.me())
}

// storedChange returns the delta of all changes to v, translated from this release's element
// encodings to those that the replicated value uses.
func (v *untyped) storedChange() crdt.Value {
	if v.index == nil {
		return v.change()
	}
	return v.index.Translate(v.change(), v.me())
}

// stored returns v's value for encoding or merging. If v is unchanged, its elements have their
// original encodings instead of this release's.
func (v untyped) stored() crdt.Value {
	if v.index != nil && v.delta == nil {
		return v.index.Stored
	}
	return v.value
}

// canonicalizer turns an encoded element into this release's encoding of the same value.
type canonicalizer func(text string) string

// load initialises v with the replicated value stored. If canonical isn't nil, load builds an index
// that converts the elements to this release's encoding. earlier is nil, or the index of another
// version of the value, which saves decoding the unchanged elements.
func (v *untyped) load(stored crdt.Value, earlier *crdt.Index, canonical canonicalizer) {
	switch {
	case canonical == nil:
		v.value, v.base = stored, stored
		return
	case earlier == nil:
		earlier = &crdt.Index{}
	}
	v.index = earlier
	if !crdt.Same(earlier.Stored, stored) {
		index := earlier.Of(stored, canonical)
		v.index = &index
	}
	v.value, v.base = v.index.Value, v.index.Value
}

// registry returns the codec scope for v's elements. A zero v belongs to no actor system, so it
// uses a new registry that knows only the built-in types.
func (v *untyped) registry() codec.Scope {
	var s codec.Scope
	if v.env != nil {
		s = v.env.scope
	}
	if s.Registry == nil {
		s.Registry = codec.NewRegistry()
	}
	return s
}

// encode returns the encoding of element. If E is an interface type, the encoding begins with the
// name of the concrete type. On failure, encode records the error in v.err and returns false.
func encode[E any](v *untyped, element E) (string, bool) {
	s := v.registry()
	var b []byte
	var err error
	if reflect.TypeFor[E]().Kind() == reflect.Interface {
		b, err = s.Registry.Append(s, nil, element)
	} else {
		_, b, err = s.Registry.Encode(s, nil, element)
	}
	if err != nil && v.err == nil {
		v.err = fmt.Errorf("an element of type %T: %w", element, err)
	}
	return string(b), err == nil
}

// tryDecode decodes the element in text. It fails if text isn't a valid E, for example because it
// was written by another version of the program. Unlike [decode], it doesn't report the failure.
func tryDecode[E any](v untyped, text string) (element E, err error) {
	s := v.registry()
	var value any
	if t := reflect.TypeFor[E](); t.Kind() == reflect.Interface {
		value, _, err = s.Registry.Read(s, []byte(text))
	} else if known, missing := s.Registry.OfType(t); missing != nil {
		err = missing
	} else {
		value, err = s.Registry.Decode(s, known.Name(), []byte(text))
	}
	if err != nil {
		return element, err
	}
	element, ok := value.(E)
	if !ok {
		return element, fmt.Errorf("it is a %T", value)
	}
	return element, nil
}

// nameOf returns the name of an element's type. It must be the same on all nodes.
func nameOf[E any](reg *codec.Registry) (string, error) {
	t := reflect.TypeFor[E]()
	if t.Kind() == reflect.Interface {
		return "any", nil
	}
	known, err := reg.OfType(t)
	if err != nil {
		return "", err
	}
	return known.Name(), nil
}

// collect returns all elements as a slice. The slice is never nil, so that an empty set appears in
// JSON as [] instead of null.
func collect[E any](all iter.Seq[E]) []E {
	return slices.AppendSeq([]E{}, all)
}

// textOf formats a map key for display. Strings are returned unchanged, and other types as JSON.
func textOf(key any) string {
	if v := reflect.ValueOf(key); v.Kind() == reflect.String {
		return v.String()
	}
	text, err := json.Marshal(key)
	if err != nil {
		return fmt.Sprint(key)
	}
	return string(text)
}

// after returns the timestamp for the next write to a register whose current state is in was. The
// result is always greater than was.Time, even if this node's clock is behind.
func (v untyped) after(was crdt.Register) int64 {
	if v.env == nil || v.env.clock == nil {
		return was.Time + 1
	}
	return max(v.env.clock.Now().UnixNano(), was.Time+1)
}
