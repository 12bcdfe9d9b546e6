package fields

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
)

// A struct is identified by the first of these that it has: key fields, a declaration that its place is its key, and a map's key.

func declaresKey(sf reflect.StructField) bool {
	return slices.Contains(strings.Split(sf.Tag.Get("troupe"), ","), "key")
}

// hasKey reports whether a struct has key fields that are set.
func (n *node) hasKey() bool { return n.identity.role == declaredKey }

// isPinned reports whether the declared key of a struct is its place.
func (n *node) isPinned() bool { return n.layout.pinned && !n.hasKey() && !n.isInList() }

func (n *node) isIdentified() bool { return n.hasKey() || n.isPinned() || n.isInMap() }

// mayMove reports whether a struct can have a partner in another place. A zeroed field equals every other zeroed field, so
// the key 0 counts only where the struct could be absent.
func (n *node) mayMove() bool {
	return !n.isPinned() && (!n.isZero() || n.isInList() || n.hasKey() && (n.isInMap() || n.nilable))
}

// judge compares a stored node with the node that has its place in the next state.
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

// onlyPinnedPartsDiffer reports whether two structs of one type are equal apart from the pinned structs in their fields.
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

// surveyKeys notes what the keys of both states say about each struct.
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

// acceptZeroKeys makes the number 0 a key. If several structs of one list or map have 0, it means "not set" for their type.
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

// hasNestedEmbedding reports whether a struct stores an embedded struct under a name, so that the promoted fields only seem zero.
func (n *node) hasNestedEmbedding() bool {
	return slices.ContainsFunc(n.layout.members, func(f *field) bool { return f.embedded && f.kind == structure && n.child(f.name) != nil })
}

// pairSiblings pairs the children of two partners whose keys are unique among those children.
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

// followKeys pairs the structs whose keys are unique in the state, wherever the structs are. Only the key of an enclosing struct
// overrules such a key: the parts of a struct with a new declared key or map key inherit nothing from the parts of a removed struct.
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

// isSettled reports whether the declared key of a stored struct decides its fate, even if the struct around it is unclear.
func (n *node) isSettled() bool {
	if !n.isPinned() || n.partner == nil {
		return n.keyDecides
	}
	for around := n.parent; around != nil && !around.keyDecides; around = around.parent {
		if around.fate == unclear && (around.isInList() || around.moved) { // the place itself is unclear
			return false
		}
	}
	return true
}

// findMapKeys returns the keys of the maps that lead to a struct, from the nearest list element or struct with key fields.
func (n *node) findMapKeys() (keys string) {
	for ; n != nil && !n.hasKey() && !n.isInList(); n = n.parent {
		if n.isInMap() {
			keys += n.slot
		}
	}
	return keys
}

func (n *node) hasMapKeys() bool { return n.mapKeys != "" }

// underOtherKeys reports whether map keys tell two structs apart.
func underOtherKeys(old, next *node) bool {
	return old.hasMapKeys() && next.hasMapKeys() && old.mapKeys != next.mapKeys
}

// scopedTrait selects the structs with a trait: all of them, or those with certain map keys.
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

// scopes selects the structs with a trait that map keys don't tell apart from n.
func (n *node) scopes(t trait) []scopedTrait {
	if n.hasMapKeys() {
		return []scopedTrait{{trait: t}, {trait: t, mapKeys: n.mapKeys}}
	}
	return []scopedTrait{{trait: t, all: true}}
}
