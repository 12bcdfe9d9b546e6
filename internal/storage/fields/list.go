package fields

import (
	"bytes"
	"slices"
)

// pairEqualElements calls pair for each unchanged element of olds, a stored list, and its counterpart
// in nexts, the new version of the list. It omits elements that could be confused with others.
func pairEqualElements(olds, nexts []*node, pair func(old, next *node)) {
	pairInOrder(olds, nexts, pair)
	before, after := group(olds, byValue), group(nexts, byValue)
	// If one value has left the list and another has entered it, elements may have been edited, and
	// an edit can produce the former value of a neighbour: 4, 5 becomes 5, 6.
	mayBeEdited := hasSurplus(before, after) && hasSurplus(after, before)
	for _, old := range olds {
		was, is := before[byValue(old)], after[byValue(old)]
		if was[0] != old { // each value is handled once
			continue
		}
		isCertain := len(was) >= len(is) && interchangeable(was)
		if mayBeEdited {
			isCertain = slices.EqualFunc(was, is, func(a, b *node) bool { return a.at == b.at })
		}
		if isCertain {
			was, is = filter(was, (*node).isUnpaired), filter(is, (*node).isUnpaired)
			for i := range min(len(was), len(is)) {
				pair(was[i], is[i])
			}
		}
	}
}

// pairInOrder handles a list to which elements were only added, or from which they were only
// removed. The order then tells equal elements apart, unless they are neighbours.
func pairInOrder(olds, nexts []*node, pair func(old, next *node)) {
	long, short := olds, nexts
	if len(olds) < len(nexts) {
		long, short = nexts, olds
	}
	earliest, latest := embed(long, short), reversed(embed(reversed(long), reversed(short)))
	for i, n := range earliest {
		switch {
		case n != latest[i]:
		case len(olds) < len(nexts):
			pair(short[i], n)
		default:
			pair(n, short[i])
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

// hasSurplus reports whether some value occurs more often in a than in b.
func hasSurplus(a, b map[trait][]*node) bool {
	for value, nodes := range a { //det:ok the result doesn't depend on which value is found
		if len(nodes) > len(b[value]) {
			return true
		}
	}
	return false
}

// interchangeable reports whether all nodes in olds have identical stored bytes, including their
// unknown fields.
func interchangeable(olds []*node) bool {
	return !slices.ContainsFunc(olds, func(n *node) bool { return !bytes.Equal(n.stored, olds[0].stored) })
}
