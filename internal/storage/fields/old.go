package fields

import (
	"reflect"
	"strconv"
)

// An old field, which was first stored before Troupe 0.5, was most likely removed from the program
// long ago. No release may ever know it again, so it must not make a command fail. If its struct is
// in doubt, the field is kept after a plain edit or move, and otherwise dropped.

// findHeirs returns, for stored structs in doubt, the struct of the next state that receives their
// old fields. The heir is the only unpaired struct with the same strings. For a map's value, or a
// struct without strings, it must also be at the same location.
func findHeirs(stored, next *node) map[*node]*node {
	olds := filter(appendNodes(nil, stored), func(n *node) bool { return n.kind == structure && n.partner == nil })
	nexts := filter(appendNodes(nil, next), func(n *node) bool { return n.kind == structure && n.partner == nil })
	byStrings := func(n *node) trait {
		t := trait{n.shape, n.key, n.strings()}
		if t.value == "" || n.isIn(mapping) {
			t.value += n.location()
		}
		return t
	}
	before, after := group(olds, byStrings), group(nexts, byStrings)
	heirs := map[*node]*node{}
	for _, old := range olds {
		if t := byStrings(old); len(before[t]) == 1 && len(after[t]) == 1 {
			heirs[old] = after[t][0]
		}
	}
	return heirs
}

// strings returns the values of the string fields of the struct n, for comparisons.
func (n *node) strings() string {
	return string(appendValues(nil, n.syntax, n.layout, n.value, func(f *field) treatment {
		if f.goType.Kind() == reflect.String {
			return include
		}
		return skip
	}))
}

// location returns the field names, map keys and list indexes that lead to n.
func (n *node) location() (path string) {
	for ; n.parent != nil; n = n.parent {
		path += separator + n.slot
		if n.isIn(list) {
			path += strconv.Itoa(n.at)
		}
	}
	return path
}

// dropOld removes the old fields from the nodes of tree, and appends their paths to dropped.
func dropOld(tree *node, dropped []Path) []Path {
	for _, n := range appendNodes(nil, tree) {
		var kept []unknownField
		for _, f := range n.unknown {
			if n.syntax.isOld(f.key) {
				dropped = Add(dropped, f.path)
			} else {
				kept = append(kept, f)
			}
		}
		n.unknown = kept
	}
	return dropped
}
