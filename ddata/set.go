package ddata

import (
	"cmp"
	"iter"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// ORSet is a replicated observed-remove set. If an element is added and removed concurrently, the
// addition wins. Elements are equal if they decode to the same value. The zero ORSet is empty.
type ORSet[E any] struct{ v untyped }

func (s ORSet[E]) wrap(v untyped) ORSet[E] { return ORSet[E]{v} }
func (ORSet[E]) kind() crdt.Kind           { return crdt.KindKeyed }
func (s ORSet[E]) unwrap() untyped         { return s.v }
func (s ORSet[E]) typeName(reg *codec.Registry) (string, error) {
	name, err := nameOf[E](reg)
	return "ORSet of " + name, err
}
func (ORSet[E]) canonicalizer(scope codec.Scope) canonicalizer { return canonicalizerOf[E](scope) }
func (s ORSet[E]) render() any                                 { return collect(s.All()) }

// Add returns the set with elements added.
func (s ORSet[E]) Add(elements ...E) ORSet[E] {
	for _, e := range elements {
		if text, ok := identify(&s.v, e, s.has); ok {
			next, delta := as[crdt.Keyed](s.v).Put(s.v.me(), text, nil)
			s.v = s.v.changed(next, delta)
		}
	}
	return s
}

// Remove returns the set with elements removed.
func (s ORSet[E]) Remove(elements ...E) ORSet[E] {
	s.v.observe()
	for _, e := range elements {
		if text, ok := identify(&s.v, e, s.has); ok && s.has(text) {
			next, delta := as[crdt.Keyed](s.v).Remove(text)
			s.v = s.v.changed(next, delta)
		} else {
			s.v.omitted = true
		}
	}
	return s
}

// Has reports whether an element is in the set.
func (s ORSet[E]) Has(e E) bool {
	s.v.observe()
	text, ok := identify(&s.v, e, s.has)
	return ok && s.has(text)
}

func (s ORSet[E]) has(text string) bool { return as[crdt.Keyed](s.v).Has(text) }

// Len returns the number of elements.
func (s ORSet[E]) Len() int {
	s.v.observe()
	return as[crdt.Keyed](s.v).Len()
}

// All yields the elements, in an order that is the same on all nodes.
func (s ORSet[E]) All() iter.Seq[E] {
	s.v.observe()
	return elements[E](s.v, as[crdt.Keyed](s.v).All())
}

// Err returns an error if the set has an element that this node can't decode. All omits such
// elements, and Len counts them. Err decodes every element.
func (s ORSet[E]) Err() error { return decodeAll[E](s.v, as[crdt.Keyed](s.v).All()) }

// Since yields the differences between s and earlier, a previous value of the same key: each added
// element with true, and each removed element with false. Its running time depends on the number of
// changes, not on the size of the sets, so a subscriber can track a large set cheaply. If earlier
// is the zero ORSet, all elements are yielded as added.
func (s ORSet[E]) Since(earlier ORSet[E]) iter.Seq2[E, bool] {
	s.v.observe()
	return func(yield func(E, bool) bool) {
		for text, added := range as[crdt.Keyed](s.v).KeysSince(as[crdt.Keyed](earlier.v)) {
			if e, ok := decode[E](untyped{env: cmp.Or(s.v.env, earlier.v.env), key: s.v.key}, text); ok && !yield(e, added) {
				return
			}
		}
	}
}

func elements[E any](v untyped, texts iter.Seq[string]) iter.Seq[E] {
	return func(yield func(E) bool) {
		for text := range texts {
			if e, ok := decode[E](v, text); ok && !yield(e) {
				return
			}
		}
	}
}

// GSet is a set from which elements can't be removed. The zero GSet is empty.
type GSet[E any] struct{ v untyped }

func (s GSet[E]) wrap(v untyped) GSet[E] { return GSet[E]{v} }
func (GSet[E]) kind() crdt.Kind          { return crdt.KindGrow }
func (s GSet[E]) unwrap() untyped        { return s.v }
func (s GSet[E]) typeName(reg *codec.Registry) (string, error) {
	name, err := nameOf[E](reg)
	return "GSet of " + name, err
}
func (GSet[E]) canonicalizer(scope codec.Scope) canonicalizer { return canonicalizerOf[E](scope) }
func (s GSet[E]) render() any                                 { return collect(s.All()) }

// Add returns the set with elements added.
func (s GSet[E]) Add(elements ...E) GSet[E] {
	for _, e := range elements {
		if text, ok := identify(&s.v, e, s.has); ok && !s.has(text) {
			next, delta := as[crdt.Grow](s.v).Add(text)
			s.v = s.v.changed(next, delta)
		} else {
			s.v.omitted = true
		}
	}
	return s
}

// Has reports whether an element is in the set.
func (s GSet[E]) Has(e E) bool {
	text, ok := identify(&s.v, e, s.has)
	return ok && s.has(text)
}

// has reports whether the set contains the encoded element text. A GSet that is nested in a map has
// no element index, so has scans it in case another release encoded the element differently.
func (s GSet[E]) has(text string) bool {
	all := as[crdt.Grow](s.v)
	if found := all.Has(text); found || s.v.index != nil || fixedEncoding[E]() || s.v.env == nil {
		return found
	}
	for other := range all.All() {
		if canonical[E](s.v.env, other) == text {
			return true
		}
	}
	return false
}

// Len returns the number of elements.
func (s GSet[E]) Len() int { return as[crdt.Grow](s.v).Len() }

// All yields the elements, in an order that is the same on all nodes.
func (s GSet[E]) All() iter.Seq[E] { return elements[E](s.v, as[crdt.Grow](s.v).All()) }

// Err returns an error if the set has an element that this node can't decode. All omits such
// elements, and Len counts them. Err decodes every element.
func (s GSet[E]) Err() error { return decodeAll[E](s.v, as[crdt.Grow](s.v).All()) }

// Flag is a switch that is off at first. Once it is on, it stays on.
type Flag struct{ v untyped }

func (f Flag) wrap(v untyped) Flag                      { return Flag{v} }
func (Flag) kind() crdt.Kind                            { return crdt.KindGrow }
func (f Flag) unwrap() untyped                          { return f.v }
func (f Flag) typeName(*codec.Registry) (string, error) { return "Flag", nil }
func (Flag) canonicalizer(codec.Scope) canonicalizer    { return nil }
func (f Flag) render() any                              { return f.IsOn() }

// On returns the flag turned on.
func (f Flag) On() Flag {
	if !f.IsOn() {
		next, delta := as[crdt.Grow](f.v).Add("on")
		f.v = f.v.changed(next, delta)
	}
	return f
}

// IsOn reports whether the flag is on.
func (f Flag) IsOn() bool { return as[crdt.Grow](f.v).Has("on") }
