package ddata

import (
	"encoding/json"
	"fmt"
	"iter"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Type is one of the CRDTs of this package, such as [ORSet] or [PNCounter]. Their values
// are immutable: a change returns a new value.
type Type[T any] interface {
	// wrap returns the value for a view.
	wrap(v view) T
	// unwrap returns the view of the value.
	unwrap() view
	// kind returns how the value is represented.
	kind() crdt.Kind
	// typeName returns the name of the type, including the types of its elements.
	typeName(reg *codec.Registry) (string, error)
	// canonicalizer returns the function that turns an encoded element or key into this release's
	// encoding of the same value; nil if each value has only one encoding.
	canonicalizer(s codec.Scope) canonicalizer
	// render returns the value for people: a number, a list, a map with text as keys.
	render() any
}

// view is one node's view of a value, with the changes made to it. Every type of this
// package wraps one.
type view struct {
	value crdt.Value // nil: no value yet
	delta crdt.Value // nil: unchanged
	env   *env       // nil in a zero value
	err   error      // for the first change that couldn't be made

	origin uint64     // identifies the key from which the value was read; 0: none
	base   crdt.Value // value before the changes
	many   bool       // a set or a map was changed more than once, and delta has only the last change
	// omitted says that delta lacks a change, because this node's value had its effect already.
	omitted bool
	index   *crdt.Index // of the value that was read; nil: each element has only one encoding
}

// env is what all views of a node share. Views are copied often, so they only point to it.
type env struct {
	me    crdt.Replica
	clock actor.Clock // of the node, for registers; nil: they have the time 0
	scope codec.Scope
}

// me returns the replica that makes the changes.
func (v *view) me() crdt.Replica {
	if v.env == nil {
		return 0
	}
	return v.env.me
}

// as returns the value as a V, or the zero V if there is no value.
func as[V crdt.Value](v view) V {
	value, _ := v.value.(V)
	return value
}

func (v view) changed(next, delta crdt.Value) view {
	v.apply(next, delta)
	return v
}

// apply makes a change. Deltas of one type always merge.
func (v *view) apply(next, delta crdt.Value) {
	if v.delta != nil && v.delta.Kind() == crdt.KindKeyed {
		v.many = true
	} else if v.delta != nil {
		delta, _ = v.delta.Merge(delta, nil)
	}
	v.value, v.delta = next, delta
}

// change returns the delta of all changes; nil if there are none.
func (v *view) change() crdt.Value {
	if !v.many {
		return v.delta
	}
	base, _ := v.base.(crdt.Keyed)
	return as[crdt.Keyed](*v).Since(base, v.me())
}

// storedChange returns the delta of all changes for the value as it is replicated.
func (v *view) storedChange() crdt.Value {
	if v.index == nil {
		return v.change()
	}
	return v.index.Translate(v.change(), v.me())
}

// stored returns the value as it is replicated.
func (v view) stored() crdt.Value {
	if v.index != nil && v.delta == nil {
		return v.index.Stored
	}
	return v.value
}

// canonicalizer turns an encoded element into this release's encoding of the same value.
type canonicalizer func(text string) string

// load makes v a view of a replicated value. earlier is the index of another version of the value, or
// nil.
func (v *view) load(stored crdt.Value, earlier *crdt.Index, canonical canonicalizer) {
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

// registry returns a scope with the system's registry. Zero values have no system; for them
// it returns a new registry, which knows the simple types.
func (v *view) registry() codec.Scope {
	var s codec.Scope
	if v.env != nil {
		s = v.env.scope
	}
	if s.Registry == nil {
		s.Registry = codec.NewRegistry()
	}
	return s
}

// encode returns an element as bytes. If E is an interface, they begin with the name of the
// element's type.
func encode[E any](v *view, element E) (string, bool) {
	s := v.registry()
	var b []byte
	var err error
	if reflect.TypeFor[E]().Kind() == reflect.Interface {
		b, err = s.Registry.Append(s, nil, element)
	} else {
		_, b, err = s.Registry.Encode(s, nil, element)
	}
	if err != nil && v.err == nil {
		v.err = fmt.Errorf("element %v: %w", element, err)
	}
	return string(b), err == nil
}

// decode returns an element. ok is false if it was written by a program that uses another
// type.
func decode[E any](v view, text string) (element E, ok bool) {
	s := v.registry()
	var value any
	var err error
	if t := reflect.TypeFor[E](); t.Kind() == reflect.Interface {
		value, _, err = s.Registry.Read(s, []byte(text))
	} else if known, missing := s.Registry.OfType(t); missing != nil {
		err = missing
	} else {
		value, err = s.Registry.Decode(s, known.Name(), []byte(text))
	}
	if err != nil {
		return element, false
	}
	element, ok = value.(E)
	return element, ok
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

// collect returns all elements; without any, a list that is empty in JSON, too.
func collect[E any](all iter.Seq[E]) []E {
	return slices.AppendSeq([]E{}, all)
}

// textOf returns a key of a map as text: itself, or else its JSON.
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

// after returns a time after the one at which the current value of a register was set.
func (v view) after(was crdt.Register) int64 {
	if v.env == nil || v.env.clock == nil {
		return was.Time + 1
	}
	return max(v.env.clock.Now().UnixNano(), was.Time+1)
}
