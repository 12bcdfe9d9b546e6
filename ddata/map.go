package ddata

import (
	"errors"
	"iter"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// ORMap is a replicated map whose values are CRDTs of type V, such as an [ORSet] or another ORMap.
// Concurrent changes to a value are merged. A key whose value is an empty set or map counts as
// missing. The zero ORMap is empty.
//
// If one node updates a key while another node removes it, the key stays in the map. A value that
// is a set or a map then keeps only the concurrently added entries, and a [Custom] may keep only
// the concurrent change. A value of any other type keeps everything that the updating node had
// seen.
type ORMap[K any, V Type[V]] struct{ v untyped }

func (m ORMap[K, V]) wrap(v untyped) ORMap[K, V] { return ORMap[K, V]{v} }
func (ORMap[K, V]) kind() crdt.Kind              { return crdt.KindKeyed }
func (m ORMap[K, V]) unwrap() untyped            { return m.v }
func (m ORMap[K, V]) typeName(reg *codec.Registry) (string, error) {
	key, err := nameOf[K](reg)
	if err != nil {
		return "", err
	}
	var zero V
	value, err := zero.typeName(reg)
	return "ORMap of " + key + " to " + value, err
}
func (ORMap[K, V]) canonicalizer(scope codec.Scope) canonicalizer {
	var zero V
	var ofRest canonicalizer
	if zero.kind() == crdt.KindKeyed {
		ofRest = zero.canonicalizer(scope)
	}
	ofKey := canonicalizerOf[K](scope)
	if ofKey == nil && ofRest == nil {
		return nil
	}
	return func(path string) string {
		r := wire.NewReader([]byte(path))
		key, rest := r.String(), string(r.Rest())
		if ofKey != nil {
			key = ofKey(key)
		}
		if ofRest != nil {
			rest = ofRest(rest)
		}
		return pathOf(key) + rest
	}
}
func (m ORMap[K, V]) render() any {
	all := map[string]any{}
	for key, value := range m.All() {
		all[textOf(key)] = value.render()
	}
	return all
}

// pathOf returns the length-prefixed form of an encoded map key.
//
// Nested maps and sets are flattened into a single crdt.Keyed, whose keys are paths: the result of
// pathOf, followed by the nested key or element, if any. All levels thus share one causal context,
// so a removed element stays removed regardless of what else is added concurrently.
func pathOf(key string) string { return string(wire.AppendString(nil, key)) }

func keyOf(path string) string {
	r := wire.NewReader([]byte(path))
	return r.String()
}

func (m ORMap[K, V]) at(path string) V {
	var zero V
	v, all := m.v, as[crdt.Keyed](m.v)
	v.delta, v.many = nil, false
	if zero.kind() == crdt.KindKeyed {
		v.value = all.Within(path)
	} else {
		v.value, _, _ = all.Get(path) // can't fail: all values are of the same kind
		v.index = nil
	}
	v.base = v.value
	return zero.wrap(v)
}

// Update returns the map with the value of key changed by modify. modify receives the current
// value, or an empty value if the key is missing, and must derive its result from that argument.
func (m ORMap[K, V]) Update(key K, modify func(V) V) ORMap[K, V] {
	k, ok := identify(&m.v, key, m.has)
	if !ok {
		return m
	}
	path := pathOf(k)
	value := m.at(path)
	if m.v.prior != nil && rewritesContent[V]() && m.has(k) {
		m.v.prior.require(needsRemovals)
	}
	arg, changed := value.unwrap(), modify(value).unwrap()
	m.v.omitted = m.v.omitted || changed.omitted || changed.delta == nil
	if value.kind() != crdt.KindCounter || changed.delta == nil { // any changed counter can replace the key's value
		changed.rebase(&arg, value.kind())
	} else if changed.prior != arg.prior {
		arg.observe() // a replacement removes the earlier count
	}
	if m.v.err == nil {
		m.v.err = changed.err
	}
	if changed.delta == nil || errors.Is(changed.err, errUnrelated) {
		return m
	}
	if next, ok := changed.value.(crdt.Keyed); ok {
		m.v = m.v.changed(next.Leave(path), changed.delta)
		m.v.many = m.v.many || changed.many
	} else {
		next, delta := as[crdt.Keyed](m.v).Put(m.v.me(), path, changed.value)
		m.v = m.v.changed(next, delta)
	}
	return m
}

// rewritesContent reports whether a change of a V in a map may write the earlier content again.
func rewritesContent[V Type[V]]() bool {
	var zero V
	_, single := any((*V)(nil)).(singleValue)
	isCustom := single && zero.kind() == crdt.KindKeyed
	return isCustom || zero.kind() == crdt.KindCounter || zero.kind() == crdt.KindGrow
}

// Remove returns the map without a key.
func (m ORMap[K, V]) Remove(key K) ORMap[K, V] {
	m.v.observe()
	if k, ok := identify(&m.v, key, m.has); ok {
		path := pathOf(k)
		m.v.omitted = m.v.omitted || !m.has(k)
		for rest := range as[crdt.Keyed](m.v).Within(path).All() {
			next, delta := as[crdt.Keyed](m.v).Remove(path + rest)
			m.v = m.v.changed(next, delta)
		}
	}
	return m
}

// Get returns the value of key, or an empty value if the key is missing.
func (m ORMap[K, V]) Get(key K) V {
	m.v.observe()
	k, ok := identify(&m.v, key, m.has)
	if !ok {
		var zero V
		return zero
	}
	return m.at(pathOf(k))
}

// Has reports whether a key is in the map.
func (m ORMap[K, V]) Has(key K) bool {
	m.v.observe()
	k, ok := identify(&m.v, key, m.has)
	return ok && m.has(k)
}

func (m ORMap[K, V]) has(k string) bool {
	for range as[crdt.Keyed](m.v).Within(pathOf(k)).All() {
		return true
	}
	return false
}

func (m ORMap[K, V]) keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		for next, more := "", true; more; {
			more = false
			for path := range as[crdt.Keyed](m.v).From(next) {
				k := keyOf(path)
				if !yield(k) {
					return
				}
				next, more = crdt.After(pathOf(k)), true // never "": a length prefix ends with a byte below 0x80
				break
			}
		}
	}
}

// Len returns the number of keys. If the values are of type [ORSet] or [Custom], or are maps, it has to
// visit each key.
func (m ORMap[K, V]) Len() int {
	m.v.observe()
	if (*new(V)).kind() != crdt.KindKeyed { // each key is one entry
		return as[crdt.Keyed](m.v).Len()
	}
	n := 0
	for range m.keys() {
		n++
	}
	return n
}

// All yields the keys with their values, in an order that is the same on all nodes.
func (m ORMap[K, V]) All() iter.Seq2[K, V] {
	m.v.observe()
	return func(yield func(K, V) bool) {
		for k := range m.keys() {
			if key, ok := decode[K](m.v, k); ok && !yield(key, m.at(pathOf(k))) {
				return
			}
		}
	}
}

// Err returns an error if the map has a key, or a value at any depth, that this node can't decode.
// All omits such keys, and Len counts them. Err decodes the whole map; to check one value, call its
// own Err.
func (m ORMap[K, V]) Err() error {
	if err := decodeAll[K](m.v, m.keys()); err != nil {
		return err
	}
	for k := range m.keys() {
		value, hasElements := any(m.at(pathOf(k))).(interface{ Err() error })
		if !hasElements {
			break
		}
		if err := value.Err(); err != nil {
			return err
		}
	}
	return nil
}
