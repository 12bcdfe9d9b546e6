package fields

import (
	"bytes"
	"slices"
)

// matcher pairs the nodes of the stored state with their counterparts in the next state.
type matcher struct {
	// oldKeys and nextKeys group the structs of the stored and of the next state by their keys.
	oldKeys, nextKeys map[trait][]*node
}

// match pairs the nodes of the stored state old with those of the next state, and marks the stored
// nodes whose fate is in doubt.
func match(old, next *node) {
	olds, nexts := appendNodes(nil, old), appendNodes(nil, next)
	m := matcher{group(olds, byKey), group(nexts, byKey)}
	// The persistence id identifies the whole state, unless the state declares a key and changes it.
	if old.key.role != declaredKey || old.key.values == "" || old.key == next.key {
		m.pair(old, next)
	}
	for m.followKeys(olds) { // a pair may show that the structs inside it weren't replaced
	}
	m.markDoubts(olds, nexts)
}

// pair records that the stored node old corresponds to next, and then matches their children.
func (m matcher) pair(old, next *node) {
	if old.partner == nil && next.partner == nil {
		old.partner, next.partner = next, old
		m.pairChildren(old, next, true)
	}
}

// pairChildren matches the children of old with those of next. byValues is false inside a changed
// struct without a key: it may have been replaced, so an equal value in it proves nothing.
func (m matcher) pairChildren(old, next *node, byValues bool) {
	if len(old.children) == 0 {
		return
	}
	if old.kind != list {
		slots := group(next.children, func(n *node) string { return n.slot })
		for _, child := range old.children {
			for _, successor := range slots[child.slot] {
				m.pairInPlace(child, successor, byValues)
			}
		}
	}
	if old.kind == structure {
		return
	}
	oldKeys, nextKeys := group(old.children, byKey), group(next.children, byKey)
	for _, child := range old.children {
		if k := byKey(child); child.hasKey() && len(oldKeys[k]) == 1 && len(nextKeys[k]) == 1 {
			m.pair(child, nextKeys[k][0])
		}
	}
	if old.kind == list && byValues {
		pairEqualElements(old.children, next.children, m.pair)
	}
}

// pairInPlace pairs old and next, which are in the same field or map entry, if they are the same
// object.
func (m matcher) pairInPlace(old, next *node, byValues bool) {
	switch {
	case old.shape != next.shape || old.partner != nil || next.partner != nil:
	case old.kind != structure:
		old.partner, next.partner = next, old
		m.pairChildren(old, next, byValues)
	case old.hasKey():
		if old.key == next.key {
			m.pair(old, next)
		}
	case old.pinned:
		if !next.hasKey() || len(m.oldKeys[byKey(next)]) == 0 { // otherwise next has moved here
			m.pair(old, next)
		}
	case byValues && bytes.Equal(old.value, next.value):
		m.pair(old, next)
	case old.ownValues() == next.ownValues():
		// Only nested structs have changed. The keys of those apply, although old has none.
		m.pairChildren(old, next, false)
	}
}

// followKeys pairs the stored structs that have moved and whose key is unique in both states. It
// reports whether it has found any.
func (m matcher) followKeys(olds []*node) (found bool) {
	for _, old := range olds {
		k := byKey(old)
		if old.partner != nil || !old.hasKey() || len(m.oldKeys[k]) != 1 || len(m.nextKeys[k]) != 1 {
			continue
		}
		if next := m.nextKeys[k][0]; next.partner == nil && !isInSuccessor(old, next) && mayFollowID(old, next) {
			m.pair(old, next)
			found = true
		}
	}
	return found
}

// isInSuccessor reports whether old is inside a struct that is gone, and next is inside a new struct
// of that type with another key or map key. If order B replaces order A, line 1 of B needn't be
// line 1 of A.
func isInSuccessor(old, next *node) bool {
	for gone := range old.unpairedAround() {
		for added := range next.unpairedAround() {
			if gone.shape == added.shape && (gone.hasKey() || gone.pinned || gone.isIn(mapping) && gone.slot != added.slot) {
				return true
			}
		}
	}
	return false
}

// mayFollowID reports whether old and next, which have equal keys, may be paired although they are
// at different locations. Nobody has declared that an id field is unique beyond the struct around
// it, so a struct that leaves that struct must also be unchanged.
func mayFollowID(old, next *node) bool {
	from, to := old.keyedAround(), next.keyedAround()
	return old.key.role == declaredKey || from == to || from != nil && from.partner == to || bytes.Equal(old.value, next.value)
}

// trait is a map key that groups the nodes of one type by their key or their value.
type trait struct {
	shape
	key   key
	value string
}

func byKey(n *node) trait   { return trait{shape: n.shape, key: n.key} }
func byValue(n *node) trait { return trait{shape: n.shape, value: string(n.value)} }

func filter(nodes []*node, keep func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !keep(n) })
}

func group[K comparable](nodes []*node, by func(*node) K) map[K][]*node {
	groups := map[K][]*node{}
	for _, n := range nodes {
		k := by(n)
		groups[k] = append(groups[k], n)
	}
	return groups
}
