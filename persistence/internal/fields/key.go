package fields

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
)

// This file matches structs by key. In order of precedence, a struct is identified by its fields
// with the tag `troupe:"key"`, by its location if that tag is on a field named _, or by its key in
// a map.

func declaresKey(sf reflect.StructField) bool {
	return slices.Contains(strings.Split(sf.Tag.Get("troupe"), ","), "key")
}

// hasKey reports whether the struct n has a value in a field with the tag `troupe:"key"`. A numeric
// 0 may count as a value; see acceptZeroKeys.
func (n *node) hasKey() bool { return n.identity.role == declaredKey }

// isPinned reports whether the struct n is identified by its location: it has the tag
// `troupe:"key"` on a field named _, has no key fields set, and isn't a list element.
func (n *node) isPinned() bool { return n.layout.pinned && !n.hasKey() && !n.isInList() }

func (n *node) isIdentified() bool { return n.hasKey() || n.isPinned() || n.isInMap() }

// mayMove reports whether the struct n may be matched with a struct at a different location, when
// an entity's stored state is compared with its next state.
//
// The result is false if n is identified by its location; see [node.isPinned]. Otherwise it is true
// if n has a non-zero field. Structs with only zero fields all look alike, so for them it is true
// in just two cases:
//
//   - n is an element of a list.
//   - n has a key field for which 0 is a valid id. In addition, n is in a map or in a field that
//     can be nil.
func (n *node) mayMove() bool {
	return !n.isPinned() && (!n.isZero() || n.isInList() || n.hasKey() && (n.isInMap() || n.nilable))
}

// judge decides whether next, the node at old's location in the next state, is the same object as
// the stored node old, or replaces it.
func judge(old, next *node) verdict {
	switch {
	case old.kind != structure: // a list or a map owns no fields
		return same
	case old.hasKey() && old.identity == next.identity:
		return same
	case old.hasKey() || next.keyStored:
		return replaced
	case old.isIdentified() || !old.isInList() && onlyPinnedPartsDiffer(old, next):
		return same
	}
	return judgeByRoles(old, next)
}

// onlyPinnedPartsDiffer reports whether the structs old and next are equal, ignoring nested structs
// that are identified by their location; see [node.isPinned].
func onlyPinnedPartsDiffer(old, next *node) bool {
	for i, f := range old.layout.members {
		if bytes.Equal(old.values[i], next.values[i]) {
			continue
		}
		was, is := old.child(f.name), next.child(f.name)
		if f.kind != structure || was == nil || is == nil || !was.isPinned() && !onlyPinnedPartsDiffer(was, is) {
			return false
		}
	}
	return true
}

// surveyKeys counts how often each value of the fields tagged `troupe:"key"` occurs in the stored
// and the next state. For each struct, it records whether its key occurs in the stored state
// (keyStored), whether the key alone shows what became of the struct (keyDecides), and the map keys
// on its path (mapKeys).
func (m *matcher) surveyKeys() {
	all := slices.Concat(m.olds, m.nexts)
	acceptZeroKeys(all)
	olds, nexts := group(filter(m.olds, (*node).hasKey), byIdentity), group(filter(m.nexts, (*node).hasKey), byIdentity)
	for _, n := range all {
		n.mapKeys = n.findMapKeys()
		if n.hasKey() {
			before, after := len(olds[byIdentity(n)]), len(nexts[byIdentity(n)])
			n.keyStored, n.keyDecides = before > 0, after == 0 || before == 1 && after == 1
		}
	}
}

// acceptZeroKeys treats a numeric key field with the value 0 as a valid key. If several structs of
// one list or map have the key 0, however, it means "not set" for all structs of their type.
func acceptZeroKeys(structs []*node) {
	isNumericKey := func(f *field) bool { return f.role == declaredKey && isNumberOrFlag(f.goType) }
	zeros := filter(structs, func(n *node) bool {
		return n.parent != nil && !n.hasKey() && slices.ContainsFunc(n.layout.members, isNumericKey) && !n.hasNestedEmbedding()
	})
	siblings, unset := group(zeros, byParent), map[shape]bool{}
	for _, n := range zeros {
		if n.parent.kind != structure && len(siblings[n.parent]) > 1 {
			unset[n.shape] = true
		}
	}
	for _, n := range zeros {
		if !unset[n.shape] {
			n.identity = identity{role: declaredKey}
		}
	}
}

// hasNestedEmbedding reports whether n has an embedded struct that is encoded as a nested value
// instead of being inlined. The promoted fields then appear to be zero in n, although they may be
// set.
func (n *node) hasNestedEmbedding() bool {
	return slices.ContainsFunc(n.layout.members, func(f *field) bool { return f.embedded && f.kind == structure && n.child(f.name) != nil })
}

// pairSiblings marks a struct in olds and one in nexts as the same object if their `troupe:"key"`
// fields are equal, and that key occurs exactly once in each list. The lists are the children of a
// value in the stored state, and of its counterpart in the next state.
func (m *matcher) pairSiblings(olds, nexts []*node) {
	isCandidate := func(n *node) bool { return n.partner == nil && n.hasKey() && n.mayMove() }
	olds = filter(olds, isCandidate)
	oldKeys, nextKeys := group(olds, byIdentity), group(filter(nexts, isCandidate), byIdentity)
	for _, old := range olds {
		if key := byIdentity(old); len(oldKeys[key]) == 1 && len(nextKeys[key]) == 1 {
			m.pair(old, nextKeys[key][0])
		}
	}
}

// followKeys finds the structs that have moved between an entity's stored state and its next state,
// so that they keep their unknown fields. It pairs two structs if their `troupe:"key"` fields are
// equal, and that key is unique in each state.
//
// It doesn't pair structs whose enclosing struct was replaced by one with a different key or map
// key. For example, if order B replaces order A, item 1 of B inherits no unknown fields from item 1
// of A.
func (m *matcher) followKeys() {
	isCandidate := func(n *node) bool { return n.partner == nil && n.keyDecides && n.mayMove() }
	replacesByKey := func(gone, added *node) bool {
		return gone.shape == added.shape && (gone.hasKey() || underOtherKeys(gone, added))
	}
	olds := group(filter(m.olds, isCandidate), byIdentity)
	for _, next := range filter(m.nexts, isCandidate) {
		for _, old := range unpaired(olds[byIdentity(next)]) {
			if !hasUnpairedAncestors(old, next, replacesByKey) {
				m.pairMoved(old, next)
			}
		}
	}
}

// isSettled reports whether it is certain what became of n, a struct of the stored state, in the
// state that is about to be written. Normally n's key must show that; see keyDecides. A struct that
// was matched by its location (see [node.isPinned]) is settled unless that location is uncertain,
// because an enclosing list element or moved struct has no certain match.
func (n *node) isSettled() bool {
	if !n.isPinned() || n.partner == nil {
		return n.keyDecides
	}
	for around := n.parent; around != nil && !around.keyDecides; around = around.parent {
		if around.fate == unclear && (around.isInList() || around.moved) { // n's location is uncertain too
			return false
		}
	}
	return true
}

// findMapKeys returns the concatenated map keys on the path to n. The path starts at the nearest
// enclosing list element or struct with key fields, or else at the root.
func (n *node) findMapKeys() (keys string) {
	for ; n != nil && !n.hasKey() && !n.isInList(); n = n.parent {
		if n.isInMap() {
			keys += n.slot
		}
	}
	return keys
}

func (n *node) hasMapKeys() bool { return n.mapKeys != "" }

// underOtherKeys reports whether old and next are both inside maps, but under different keys.
func underOtherKeys(old, next *node) bool {
	return old.hasMapKeys() && next.hasMapKeys() && old.mapKeys != next.mapKeys
}

// scopedTrait is an index key for finding structs of one type with the same identity or value (a
// [trait]). It covers the whole state if all is set, and otherwise only the structs that are
// reached through the map keys mapKeys.
type scopedTrait struct {
	trait
	all     bool
	mapKeys string
}

func groupInScopes(nodes []*node, by func(*node) trait) map[scopedTrait][]*node {
	groups := map[scopedTrait][]*node{}
	for _, n := range nodes {
		t := by(n)
		for _, scope := range []scopedTrait{{trait: t, all: true}, {trait: t, mapKeys: n.mapKeys}} {
			groups[scope] = append(groups[scope], n)
		}
	}
	return groups
}

// scopes returns the index keys under which to look up structs that could be the same object as n,
// and that share the trait t (the type, with an identity or a value). If n is inside a map, the
// lookup excludes structs that are under different map keys.
func (n *node) scopes(t trait) []scopedTrait {
	if n.hasMapKeys() {
		return []scopedTrait{{trait: t}, {trait: t, mapKeys: n.mapKeys}}
	}
	return []scopedTrait{{trait: t, all: true}}
}
