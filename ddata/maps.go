package ddata

import (
	"iter"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// LWWMap is a replicated map in which the last write to each key wins, as in an [LWWRegister]. If a
// key is set and removed concurrently, it stays in the map. The zero LWWMap is empty.
type LWWMap[K, V any] struct{ m ORMap[K, LWWRegister[V]] }

func (m LWWMap[K, V]) wrap(v untyped) LWWMap[K, V]                   { return LWWMap[K, V]{m.m.wrap(v)} }
func (LWWMap[K, V]) kind() crdt.Kind                                 { return crdt.KindKeyed }
func (m LWWMap[K, V]) unwrap() untyped                               { return m.m.v }
func (m LWWMap[K, V]) typeName(reg *codec.Registry) (string, error)  { return m.m.typeName(reg) }
func (m LWWMap[K, V]) canonicalizer(scope codec.Scope) canonicalizer { return m.m.canonicalizer(scope) }
func (m LWWMap[K, V]) render() any                                   { return m.m.render() }

// Put returns the map with key set to value.
func (m LWWMap[K, V]) Put(key K, value V) LWWMap[K, V] {
	return LWWMap[K, V]{m.m.Update(key, func(r LWWRegister[V]) LWWRegister[V] { return r.Set(value) })}
}

// Remove returns the map without a key.
func (m LWWMap[K, V]) Remove(key K) LWWMap[K, V] { return LWWMap[K, V]{m.m.Remove(key)} }

// Get returns the value of a key.
func (m LWWMap[K, V]) Get(key K) (value V, ok bool) { return m.m.Get(key).Get() }

// Len returns the number of keys.
func (m LWWMap[K, V]) Len() int {
	m.m.v.observe()
	return as[crdt.Keyed](m.m.v).Len()
}

// All yields the keys with their values, in an order that is the same on all nodes.
func (m LWWMap[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for key, r := range m.m.All() {
			if value, ok := r.Get(); ok && !yield(key, value) {
				return
			}
		}
	}
}

// Err returns an error if the map has a key or a value that this node can't decode. Get and All
// omit such entries, and Len counts them. Err decodes the whole map.
func (m LWWMap[K, V]) Err() error { return m.m.Err() }

// PNCounterMap is a replicated map of counters. If one node adds to a key while another node
// removes it, the key stays in the map, and its count includes everything that the adding node had
// added before. What a node adds after a removal always counts. The zero PNCounterMap is empty.
type PNCounterMap[K any] struct{ m ORMap[K, PNCounter] }

func (m PNCounterMap[K]) wrap(v untyped) PNCounterMap[K]               { return PNCounterMap[K]{m.m.wrap(v)} }
func (PNCounterMap[K]) kind() crdt.Kind                                { return crdt.KindKeyed }
func (m PNCounterMap[K]) unwrap() untyped                              { return m.m.v }
func (m PNCounterMap[K]) typeName(reg *codec.Registry) (string, error) { return m.m.typeName(reg) }
func (m PNCounterMap[K]) canonicalizer(scope codec.Scope) canonicalizer {
	return m.m.canonicalizer(scope)
}
func (m PNCounterMap[K]) render() any { return m.m.render() }

// Add returns the map with the count of key increased by n, or decreased if n is negative.
func (m PNCounterMap[K]) Add(key K, n int64) PNCounterMap[K] {
	return PNCounterMap[K]{m.m.Update(key, func(c PNCounter) PNCounter { return c.Add(n) })}
}

// Remove returns the map without a key.
func (m PNCounterMap[K]) Remove(key K) PNCounterMap[K] { return PNCounterMap[K]{m.m.Remove(key)} }

// Get returns the count of key, or 0 if the key is missing.
func (m PNCounterMap[K]) Get(key K) int64 { return m.m.Get(key).Value() }

// Len returns the number of keys.
func (m PNCounterMap[K]) Len() int {
	m.m.v.observe()
	return as[crdt.Keyed](m.m.v).Len()
}

// All yields the keys with their counts, in an order that is the same on all nodes.
func (m PNCounterMap[K]) All() iter.Seq2[K, int64] {
	return func(yield func(K, int64) bool) {
		for key, c := range m.m.All() {
			if !yield(key, c.Value()) {
				return
			}
		}
	}
}

// Err returns an error if the map has a key that this node can't decode. All omits such keys, and
// Len counts them. Err decodes every key.
func (m PNCounterMap[K]) Err() error { return m.m.Err() }

// ORMultiMap is a replicated map of sets. If one node adds an element while another node removes
// that element or its whole key, the added element stays. The removal of a key still removes its
// other elements. The zero ORMultiMap is empty.
type ORMultiMap[K, E any] struct{ m ORMap[K, ORSet[E]] }

func (m ORMultiMap[K, E]) wrap(v untyped) ORMultiMap[K, E]              { return ORMultiMap[K, E]{m.m.wrap(v)} }
func (ORMultiMap[K, E]) kind() crdt.Kind                                { return crdt.KindKeyed }
func (m ORMultiMap[K, E]) unwrap() untyped                              { return m.m.v }
func (m ORMultiMap[K, E]) typeName(reg *codec.Registry) (string, error) { return m.m.typeName(reg) }
func (m ORMultiMap[K, E]) canonicalizer(scope codec.Scope) canonicalizer {
	return m.m.canonicalizer(scope)
}
func (m ORMultiMap[K, E]) render() any { return m.m.render() }

// Add returns the map with elements added to a key.
func (m ORMultiMap[K, E]) Add(key K, elements ...E) ORMultiMap[K, E] {
	return ORMultiMap[K, E]{m.m.Update(key, func(s ORSet[E]) ORSet[E] { return s.Add(elements...) })}
}

// Remove returns the map with elements removed from a key.
func (m ORMultiMap[K, E]) Remove(key K, elements ...E) ORMultiMap[K, E] {
	return ORMultiMap[K, E]{m.m.Update(key, func(s ORSet[E]) ORSet[E] { return s.Remove(elements...) })}
}

// RemoveKey returns the map without a key and its elements.
func (m ORMultiMap[K, E]) RemoveKey(key K) ORMultiMap[K, E] {
	return ORMultiMap[K, E]{m.m.Remove(key)}
}

// Get yields the elements of a key, in an order that is the same on all nodes.
func (m ORMultiMap[K, E]) Get(key K) iter.Seq[E] { return m.m.Get(key).All() }

// Has reports whether the set under key contains e.
func (m ORMultiMap[K, E]) Has(key K, e E) bool { return m.m.Get(key).Has(e) }

// Len returns the total number of elements of all keys.
func (m ORMultiMap[K, E]) Len() int {
	m.m.v.observe()
	return as[crdt.Keyed](m.m.v).Len()
}

// All yields the keys with their elements, in an order that is the same on all nodes.
func (m ORMultiMap[K, E]) All() iter.Seq2[K, E] {
	return func(yield func(K, E) bool) {
		for key, s := range m.m.All() {
			for e := range s.All() {
				if !yield(key, e) {
					return
				}
			}
		}
	}
}

// Err returns an error if the map has a key or an element that this node can't decode. Get and All
// omit those, and Len counts them. Err decodes the whole map.
func (m ORMultiMap[K, E]) Err() error { return m.m.Err() }
