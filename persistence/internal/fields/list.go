package fields

import (
	"bytes"
	"slices"
)

// matchList pairs olds, the elements of a stored list, with nexts, the elements of that list in the
// next state.
func (m *matcher) matchList(olds, nexts []*node) {
	m.matchRemaining(olds, nexts)
	m.matchExtended(olds, nexts)
	m.pairSiblings(olds, nexts)
	twins, grown := m.matchUnchanged(unpaired(olds), unpaired(nexts))
	m.matchEdited(olds, nexts, byIdentity)
	m.matchEdited(olds, nexts, byIdentityAndFirst)
	m.matchByPosition(olds, nexts)
	for _, equal := range twins {
		if len(unpaired(equal)) > 0 { // one of the equal elements was removed, but which is unknown
			for _, old := range equal {
				old.fate = unclear
			}
		}
	}
	for _, equal := range grown {
		doubtDuplicates(equal)
	}
}

// matchExtended pairs the elements of olds, a stored list, with those of nexts, its new version, if
// the only change is that elements were added. Among equal neighbours, the last one counts as the
// added one.
func (m *matcher) matchExtended(olds, nexts []*node) {
	if len(nexts) < len(olds) {
		return
	}
	for i, next := range embed(nexts, olds) {
		m.pair(olds[i], next)
	}
}

// doubtDuplicates handles an update that has added copies of a list element, so that it may be
// unclear which copy should keep the stored element's unknown fields. equal holds the identical
// elements of the new list. The added copies are those that aren't paired with a stored element.
//
// An existing pair is trusted if the element has kept its index and precedes all added copies. In
// every other pair, the stored element is marked as unclear.
func doubtDuplicates(equal []*node) {
	added := unpaired(equal)
	if len(added) == 0 {
		return
	}
	for _, next := range equal {
		if old := next.partner; old != nil && (old.at != next.at || next.at > added[0].at) {
			old.fate = unclear
		}
	}
}

// matchRemaining pairs the elements of olds, a stored list, with those of nexts, its new version,
// if the only change is that elements were removed. An element of nexts stays unpaired if the order
// of the list doesn't reveal which of several equal stored elements it is.
func (m *matcher) matchRemaining(olds, nexts []*node) {
	if len(nexts) >= len(olds) {
		return
	}
	earliest := embed(olds, nexts)
	latest := embed(reversed(olds), reversed(nexts))
	for i, old := range earliest {
		if old == latest[len(latest)-1-i] {
			m.pair(old, nexts[i])
		}
	}
}

// embed finds short as a subsequence of long, and returns the earliest matching elements of long.
// It returns nil if short isn't a subsequence.
func embed(long, short []*node) (found []*node) {
	for _, n := range long {
		if i := len(found); i < len(short) && n.shape == short[i].shape && bytes.Equal(n.value, short[i].value) {
			found = append(found, n)
		}
	}
	if len(found) < len(short) {
		return nil
	}
	return found
}

func reversed(nodes []*node) []*node {
	nodes = slices.Clone(nodes)
	slices.Reverse(nodes)
	return nodes
}

func byPosition(n *node) int { return n.at }

// matchUnchanged pairs each element of olds, a stored list, with an element of nexts, its new
// version, that has the same known fields. Duplicates can make the pairing ambiguous, and the
// results list those cases:
//
//   - Each group in twins holds stored elements that differ only in their unknown fields. The new
//     list has fewer of them, so it isn't clear which remain.
//   - Each group in grown holds equal elements of the new list. The stored list had fewer of them,
//     so it isn't clear which were added.
func (m *matcher) matchUnchanged(olds, nexts []*node) (twins, grown [][]*node) {
	oldValues, nextValues := group(olds, byValue), group(nexts, byValue)
	for _, old := range olds {
		value := byValue(old)
		before, after := oldValues[value], nextValues[value]
		delete(oldValues, value)
		if len(before) == 0 || len(after) == 0 {
			continue
		}
		if len(before) > len(after) && !interchangeable(before) {
			twins = append(twins, before)
		}
		if len(before) < len(after) {
			grown = append(grown, after)
		}
		if len(before) != len(after) { // pair by index first, because an edit doesn't move elements
			positions := group(after, byPosition)
			for _, one := range before {
				for _, next := range positions[one.at] {
					m.pair(one, next)
				}
			}
			before, after = unpaired(before), unpaired(after)
		}
		for i := range min(len(before), len(after)) {
			m.pair(before[i], after[i])
		}
	}
	return twins, grown
}

// matchEdited pairs the edited structs of olds, a stored list, with their versions in nexts, the
// new list. It groups the unpaired structs by the key that the function by returns, and considers
// only groups with exactly one struct from each list.
func (m *matcher) matchEdited(olds, nexts []*node, by func(*node) trait) {
	left := unpaired(olds)
	if len(left) == 0 {
		return
	}
	allOlds, allNexts, firsts := group(olds, by), group(nexts, by), group(olds, (*node).firstValue)
	changedOlds, changedNexts := group(left, by), group(unpaired(nexts), by)
	for _, old := range left {
		t := by(old)
		if old.kind != structure || len(changedOlds[t]) != 1 || len(changedNexts[t]) != 1 {
			continue
		}
		next := changedNexts[t][0]
		unique := len(allOlds[t]) == 1 && len(allNexts[t]) == 1
		var evident bool
		switch {
		case judge(old, next) != same:
		case old.identity.role >= ownID && unique:
			evident = true
		case old.at == next.at:
			// A first field whose value several elements share can't be an id, so it may change.
			evident = unique || old.firstValue() == next.firstValue() || len(firsts[old.firstValue()]) > 1
		// The index has changed. If a timestamp has too, the list may be a log that has dropped an
		// old entry and gained a new one.
		default:
			evident = unique && !compare(old, next).timeChanged
		}
		if evident {
			m.pair(old, next)
		}
	}
}

// matchByPosition compares the still unpaired elements that have the same index in olds, a stored
// list, and nexts, its new version. It pairs two elements if they are evidently versions of the
// same element, and leaves doubtful or replaced elements in m.undecided for a later decision.
func (m *matcher) matchByPosition(olds, nexts []*node) {
	left := unpaired(nexts)
	positions, identities := group(left, byPosition), group(left, byIdentity)
	for _, old := range unpaired(olds) {
		for _, next := range positions[old.at] {
			if old.shape != next.shape {
				continue
			}
			v := judge(old, next)
			// matchEdited has already rejected any next element with the same identity.
			hasNamesake := old.kind == structure && len(identities[byIdentity(old)]) > 0
			switch {
			case v == same && len(nexts) >= len(olds) && !hasNamesake:
				m.pair(old, next)
			case v == same && old.kind == structure:
				m.undecided = append(m.undecided, place{old, next, unclear})
			case v != same:
				m.undecided = append(m.undecided, place{old, next, v})
			}
		}
	}
}
