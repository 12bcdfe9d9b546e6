package fields

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// ErrAmbiguous says that an element of a list with unknown fields may have been either changed or replaced.
var ErrAmbiguous = errors.New("an element of a list has another first field now, so its unknown fields may or may not belong to it")

// Keep returns next with the unknown fields of stored. Both are payloads of the type with this name.
//
// Unknown fields stay with their struct, and go when the struct goes. An entry of a map is recognized by its key.
// An element of a list is recognized if it is unchanged, or else by its first field.
func (x *Index) Keep(s codec.Scope, name string, stored, next []byte) ([]byte, error) {
	r := x.root(s.Registry, name)
	if r == nil || r.kind == opaque {
		return next, nil
	}
	_, known, err := recoded(s, name, stored)
	if err != nil {
		return nil, err
	}
	m := merger{search: search{x, s.Registry, r, false}, ambiguous: new(bool)}
	merged := m.merge(r.layout, versions{stored, known, next})
	if *m.ambiguous {
		return nil, ErrAmbiguous
	}
	want, wantBytes, err := recoded(s, name, next)
	if err != nil {
		return nil, err
	}
	got, gotBytes, err := recoded(s, name, merged)
	if err != nil {
		return nil, fmt.Errorf("with its unknown fields: %w", err)
	}
	if !bytes.Equal(gotBytes, wantBytes) && !reflect.DeepEqual(got, want) {
		return next, nil // the decoder does read those fields, as with names of the legacy dialect
	}
	return merged, nil
}

// recoded returns the value in a payload, and this release's encoding of that value.
func recoded(s codec.Scope, name string, payload []byte) (value any, again []byte, err error) {
	if value, err = s.Registry.Decode(s, name, payload); err == nil {
		_, again, err = s.Registry.Encode(s, nil, value)
	}
	return value, again, err
}

// versions are the encodings of one part of a state.
type versions struct {
	stored []byte
	known  []byte // stored, as this release encodes it; empty if it is omitted
	next   []byte
}

type merger struct {
	search
	ambiguous *bool
}

// merge returns v.next with the unknown fields of v.stored.
func (m merger) merge(l *layout, v versions) []byte {
	if !m.finds(l, v.stored, "", nil) {
		return v.next
	}
	syn := m.root.syntax
	if name, stored, ok := syn.typed(v.stored); ok {
		_, known, _ := syn.typed(v.known)
		nextName, next, ok := syn.typed(v.next)
		if m.root = m.index.root(m.reg, name); !ok || m.root != m.index.root(m.reg, nextName) {
			return v.next
		}
		return appendTyped(nextName, m.merge(m.root.layout, versions{stored, known, next}))
	}
	k, _ := syn.open(v.stored)
	stored, _ := split(syn, k, v.stored)
	known, _ := split(syn, k, v.known)
	next, ok := split(syn, k, v.next)
	switch {
	case !ok:
		return v.next
	case l.kind == structure:
		next = m.mergeStruct(l, stored, known, next)
	case k == mapping:
		was, is := positions(known), positions(next)
		for i := 0; i+1 < len(stored); i += 2 {
			if at, ok := is[string(stored[i])]; ok {
				next[at] = m.merge(l.element(), versions{stored[i+1], itemAt(known, was[string(stored[i])]), next[at]})
			}
		}
	case len(known) == len(stored):
		m.mergeList(l.element(), stored, known, next)
	}
	return syn.join(k, next)
}

// positions returns where the values are among the items of a map, by key.
func positions(items [][]byte) map[string]int {
	at := make(map[string]int, len(items)/2)
	for i := 0; i+1 < len(items); i += 2 {
		at[string(items[i])] = i + 1
	}
	return at
}

// itemAt returns the value at a position of a map, or nil for the position 0.
func itemAt(items [][]byte, at int) []byte {
	if at == 0 {
		return nil
	}
	return items[at]
}

func (m merger) mergeStruct(l *layout, stored, known, next [][]byte) [][]byte {
	syn := m.root.syntax
	find := func(items [][]byte, f *field) int {
		for i := 0; i+1 < len(items); i += 2 {
			if _, other := syn.field(l, items[i]); other == f {
				return i + 1
			}
		}
		return 0
	}
	for i := 0; i+1 < len(stored); i += 2 {
		key, value := stored[i], stored[i+1]
		_, f := syn.field(l, key)
		if f == nil && !syn.isNil(value) {
			next = append(next, key, value)
		}
		if f == nil || !m.finds(f.layout, value, "", nil) {
			continue
		}
		v := versions{stored: value, known: itemAt(known, find(known, f))}
		if at := find(next, f); at > 0 {
			v.next = next[at]
			next[at] = m.merge(f.layout, v)
		} else if !f.nilable && !f.embedded { // a struct that is omitted because its known fields are zero
			v.next = syn.join(mapping, nil)
			next = append(next, key, m.merge(f.layout, v))
		}
	}
	return next
}

// mergeList changes the elements of next in place.
func (m merger) mergeList(elem *layout, stored, known, next [][]byte) {
	source := make([]int, len(next)) // 1 + the index of the stored element; 0: none
	used := make([]bool, len(stored))
	match := func(identity func([]byte) []byte, unique bool) {
		olds, news := map[string][]int{}, map[string]int{}
		for i := range known {
			if id := string(identity(known[i])); !used[i] {
				olds[id] = append(olds[id], i)
			}
		}
		for j := range next {
			if source[j] == 0 {
				news[string(identity(next[j]))]++
			}
		}
		for j := range next {
			id := string(identity(next[j]))
			if left := olds[id]; source[j] == 0 && len(left) > 0 && (!unique || len(left) == 1 && news[id] == 1) {
				source[j], used[left[0]], olds[id] = left[0]+1, true, left[1:]
			}
		}
	}
	match(func(element []byte) []byte { return element }, false)
	match(m.firstField, true)
	significant := m.search
	significant.skipBlank = true
	for j, from := range source {
		if from > 0 {
			next[j] = m.merge(elem, versions{stored[from-1], known[from-1], next[j]})
		} else if j < len(stored) && !used[j] && significant.finds(elem, stored[j], "", nil) {
			*m.ambiguous = true
		}
	}
}

// firstField returns the key and the value of the first field of a struct, or else the whole value.
func (m merger) firstField(value []byte) []byte {
	syn := m.root.syntax
	if name, payload, ok := syn.typed(value); ok {
		if m.root = m.index.root(m.reg, name); m.root != nil && m.root.kind != opaque {
			return append([]byte(m.root.name), m.firstField(payload)...)
		}
	}
	if items, _ := split(syn, mapping, value); len(items) >= 2 {
		return bytes.Join(items[:2], nil)
	}
	return value
}
