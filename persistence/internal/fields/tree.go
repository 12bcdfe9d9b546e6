package fields

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/codec"
)

// node is a struct, a list or a map in the stored state or in the next state.
type node struct {
	shape
	layout   *layout
	value    []byte // node's encoding without unknown fields; empty for an omitted struct
	typeName string // wire name, if the node is a registered value in a field of type any
	path     string

	parent   *node
	children []*node
	slot     string // field name or map key under which the parent holds the node
	key      []byte // encoded name of the struct field that holds the node, as stored
	at       int    // index among the parent's encoded items; -1 if the encoder omitted it
	nilable  bool   // whether the struct field that holds this value can be nil

	// The following fields are set only if the node is a struct.
	values [][]byte // encoded value of each known field; nil if zero
	// names has one element for each field of the struct. If the field can help to recognise the
	// struct in another version of the state, as an id can, the element is its encoded value.
	// Otherwise the element is empty.
	names    []string
	first    *field // field that comes first in the struct's encoding
	identity identity

	// The following fields describe the node's keys, and are set by [matcher.surveyKeys].
	// mapKeys is the concatenation of the map keys on the path to this value. See findMapKeys for
	// where that path starts.
	mapKeys string
	// keyStored is set if the stored state contains a struct whose key fields (those tagged
	// `troupe:"key"`) have the same values as this struct's.
	keyStored bool
	// keyDecides is set if the declared key alone shows what happened to the struct: the key occurs
	// exactly once in each state, or not at all in the next state.
	keyDecides bool

	// stored holds the node's original bytes, including unknown fields, and unknown lists those
	// fields. Both are set only in the tree of the stored state.
	stored  []byte
	unknown []unknownField

	// The following fields are set when the stored and the next state are matched.
	partner *node // corresponding node in the other state (stored or next), or nil
	// moved is set if this value has a different location in the stored state than in the state
	// that is about to replace it.
	moved bool
	fate  verdict
}

// shape is the kind, encoding and struct type of a node. Only nodes with equal shapes can be
// paired.
type shape struct {
	kind   kind
	syntax syntax
	goType reflect.Type // Go type of a struct; nil for a list or a map
}

type unknownField struct {
	key, value []byte
	path       Path
}

// parser builds a tree of nodes from a payload.
type parser struct {
	index  *Index
	reg    *codec.Registry
	owners owners
}

// parse builds the subtree for n. The caller sets n's syntax, layout, value and path, and for the
// stored state also its stored bytes. parse returns nil if the value can't contain a struct.
func (p parser) parse(n node) *node {
	if name, payload, ok := n.syntax.typed(n.value); ok && n.layout.kind == dynamic {
		r := p.index.root(p.reg, name)
		if r == nil || r.kind == opaque {
			return nil
		}
		_, n.stored, _ = n.syntax.typed(n.stored)
		n.syntax, n.layout, n.value, n.typeName, n.path = r.syntax, r.layout, payload, name, r.name
	}
	found, _ := n.syntax.open(n.value)
	switch expected := n.layout.kind; {
	case expected == structure && (found == mapping || len(n.value) == 0):
		n.kind, n.goType = structure, n.layout.goType
		p.parseStruct(&n)
	case found != opaque && (expected == found || expected == dynamic):
		n.kind = found
		p.parseCollection(&n)
	case (expected == list || expected == mapping) && n.isInMap(): // the value is nil, but the entry exists
		n.kind = expected
	default:
		return nil
	}
	return &n
}

// addChild parses child, adds it to n and returns it. It returns nil for a value that it skips,
// such as a list or map that can't contain a struct with unknown fields.
func (p parser) addChild(n *node, child node) *node {
	if k := child.layout.kind; k == opaque || k != structure && !p.owners.mayBeIn(child.layout) {
		return nil
	}
	child.parent, child.syntax = n, n.syntax
	added := p.parse(child)
	if added != nil {
		n.children = append(n.children, added)
	}
	return added
}

func (p parser) parseCollection(n *node) {
	items, _ := split(n.syntax, n.kind, n.value)
	stored, _ := split(n.syntax, n.kind, n.stored)
	if n.kind == list {
		for i, item := range items {
			child := node{layout: n.layout.element(), value: item, path: n.path, at: i}
			if i < len(stored) {
				child.stored = stored[i]
			}
			p.addChild(n, child)
		}
		return
	}
	storedByKey := make(map[string][]byte, len(stored)/2)
	for i := 0; i+1 < len(stored); i += 2 {
		storedByKey[string(n.syntax.plainKey(stored[i]))] = stored[i+1]
	}
	for i := 0; i+1 < len(items); i += 2 {
		slot := string(items[i])
		p.addChild(n, node{layout: n.layout.element(), value: items[i+1], stored: storedByKey[slot], path: n.path, slot: slot, at: i + 1})
	}
}

func (p parser) parseStruct(n *node) {
	syn, members := n.syntax, n.layout.members
	type part struct {
		value, key, stored []byte
		at                 int
	}
	parts := slices.Repeat([]part{{at: -1}}, len(members))
	items, _ := split(syn, mapping, n.value)
	for i := 0; i+1 < len(items); i += 2 {
		if _, f := syn.field(n.layout, items[i]); f != nil && f.kind != removed {
			parts[f.index].value, parts[f.index].at = items[i+1], i+1
			if n.first == nil {
				n.first = f
			}
		}
	}
	stored, _ := split(syn, mapping, n.stored)
	for i := 0; i+1 < len(stored); i += 2 {
		key, value := stored[i], stored[i+1]
		switch name, f := syn.field(n.layout, key); {
		case f == nil && !syn.isNil(value):
			n.unknown = append(n.unknown, unknownField{key, value, Path(n.path + separator + string(name))})
		case f != nil && f.kind != removed:
			parts[f.index].key, parts[f.index].stored = key, value
		}
	}
	n.values = make([][]byte, len(members))
	children := make([]*node, len(members))
	for i, f := range members {
		part := parts[i]
		if !isZero(syn, f.layout, part.value) {
			n.values[i] = part.value
		}
		exists := part.at >= 0 || !f.nilable && !f.embedded // a struct is omitted if its known fields are zero
		if exists && f.kind != opaque {
			children[i] = p.addChild(n, node{
				layout: f.layout, value: part.value, stored: part.stored, path: n.path + separator + f.name, slot: f.name, key: part.key, at: part.at,
				nilable: f.nilable,
			})
		}
	}
	n.identify(children)
}

// isZero reports whether value encodes the zero value of the type with the layout l. An empty,
// non-nil list doesn't count as zero.
func isZero(syn syntax, l *layout, value []byte) bool {
	if len(value) == 0 || syn.isZero(value) {
		return true
	}
	k, _ := syn.open(value)
	switch {
	case l.kind == structure && k == mapping:
		items, _ := split(syn, k, value)
		for i := 0; i+1 < len(items); i += 2 {
			if _, f := syn.field(l, items[i]); f != nil && f.kind != removed && !isZero(syn, f.layout, items[i+1]) {
				return false
			}
		}
		return true
	case l.goType.Kind() != reflect.Array:
		return false
	case k == list && l.elem != nil:
		items, _ := split(syn, k, value)
		return !slices.ContainsFunc(items, func(item []byte) bool { return !isZero(syn, l.elem, item) })
	}
	return syn.isZeroArray(value)
}

// isZero reports whether all known fields of a struct are zero.
func (n *node) isZero() bool {
	return !slices.ContainsFunc(n.values, func(value []byte) bool { return value != nil })
}

func (n *node) isInList() bool { return n.parent != nil && n.parent.kind == list }

func (n *node) isInMap() bool { return n.parent != nil && n.parent.kind == mapping }

// child returns the node in the field of n whose name is slot, or nil.
func (n *node) child(slot string) *node {
	for _, child := range n.children {
		if child.slot == slot {
			return child
		}
	}
	return nil
}

// isUnchanged reports whether n has an equal counterpart in the other state, in the same list,
// field or map entry.
func (n *node) isUnchanged() bool {
	return n.partner != nil && !n.moved && bytes.Equal(n.value, n.partner.value)
}

// appendStructs appends the struct nodes of the tree n to all, parents before their children.
func appendStructs(all []*node, n *node) []*node {
	if n.kind == structure {
		all = append(all, n)
	}
	for _, child := range n.children {
		all = appendStructs(all, child)
	}
	return all
}
