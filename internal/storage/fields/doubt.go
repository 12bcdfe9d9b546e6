package fields

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// ErrAmbiguous means that [Index.KeepUnknown] can't tell whether a struct with unknown fields was
// edited, moved or replaced.
var ErrAmbiguous = errors.New("it is unclear whether the command edits, moves or replaces the struct")

// markDoubts sets the field doubt of each stored node whose fate is unknown. The other nodes without
// a partner were removed. olds and nexts list the nodes of both states, parents first.
func (m matcher) markDoubts(olds, nexts []*node) {
	added := countAdditions(nexts)
	doubtChangedIDs(olds, nexts)
	for _, n := range olds[1:] {
		switch {
		case n.doubt != nil:
		case n.parent.doubt != nil && n.parent.partner != nil: // the parent's id is in doubt
			n.doubt = n.parent.doubt
		case n.partner != nil:
		case n.pinned || n.kind != structure && !n.isIn(list): // it can't have moved without its parent
			n.doubt = n.parent.doubt
		case added.mayInclude(n, m.reliableKey(n)):
			n.doubt = n
		}
	}
}

// reliableKey returns the key of the stored node n, unless that is a 0 which several structs have.
// Such a key is a placeholder, and the command may have filled it in.
func (m matcher) reliableKey(n *node) key {
	if n.key.values == "" && len(m.oldKeys[byKey(n)]) > 1 {
		return key{}
	}
	return n.key
}

// additions counts the nodes of the next state that have no partner, by type, by key and by value.
type additions map[addition]int

type addition struct {
	trait
	inside shape // if set, only the nodes inside a new struct of this type are counted
}

func countAdditions(nexts []*node) additions {
	counts := additions{}
	for _, n := range filter(nexts, (*node).isUnpaired) {
		scopes := []shape{{}}
		for around := range n.unpairedAround() {
			if !slices.Contains(scopes, around.shape) {
				scopes = append(scopes, around.shape)
			}
		}
		for _, scope := range scopes {
			counts[addition{trait{shape: n.shape}, scope}]++
			if n.hasKey() {
				counts[addition{byKey(n), scope}]++
			}
		}
		if len(n.value) > 0 {
			counts[addition{trait: byValue(n)}]++
		}
	}
	return counts
}

// mayInclude reports whether one of the additions could be old, a stored node without a partner. If
// k isn't zero, only additions with that key count.
func (a additions) mayInclude(old *node, k key) bool {
	t := trait{shape: old.shape, key: k}
	candidates := a[addition{trait: t}]
	if candidates == 0 {
		return false
	}
	// The parts of a replaced struct are replaced with it. But if an element reappears unchanged,
	// the command may have moved it into the new struct.
	mayMove := old.hasKey() || old.parent.kind != structure
	if mayMove && a[addition{trait: byValue(old)}] > 0 {
		return true
	}
	for gone := range old.unpairedAround() {
		if (gone.hasKey() || gone.pinned) && gone.doubt == nil && a[addition{t, gone.shape}] == candidates {
			return false
		}
	}
	return true
}

// doubtChangedIDs puts in doubt the structs whose id fields the command may have renumbered or
// corrected: the other values of a changed or removed struct reappear under another id. Only a
// declared key is known never to change.
func doubtChangedIDs(olds, nexts []*node) {
	isChanged := func(n *node) bool {
		return n.key.role == idField && n.parent != nil && (n.partner == nil || !bytes.Equal(n.value, n.partner.value))
	}
	byAttributes := func(n *node) trait { return trait{shape: n.shape, value: n.valuesWith(attribute)} }
	olds = filter(olds, isChanged)
	before, after := group(olds, byAttributes), group(filter(nexts, isChanged), byAttributes)
	reappears := func(n *node, others map[trait][]*node) bool {
		t := byAttributes(n)
		return t.value != "" && slices.ContainsFunc(others[t], func(other *node) bool { return other.key != n.key })
	}
	for _, old := range olds {
		if reappears(old, after) || old.partner != nil && reappears(old.partner, before) {
			old.doubt = old
		}
	}
}

// refusal returns the [ErrAmbiguous] error for the unknown field at path, which belongs to the
// struct owner. It names the struct that needs a key, which may be one around owner.
func refusal(owner *node, path Path) error {
	n := owner.doubt
	advice := "tag the fields that identify the struct with `troupe:\"key\"`"
	switch {
	case n.kind != structure: // a list or a map that is an element of a list has no location
		n = owner
	case n.key.role == declaredKey:
		advice = "its key doesn't identify it here, so tag fields with `troupe:\"key\"` whose values are set and occur only once in the state"
	case n.key.role == idField:
		advice = "its id may have changed or may not be unique, so " + advice
	case !n.isIn(list):
		advice += ", or add the field _ struct{} `troupe:\"key\"` if its location identifies it"
	}
	return fmt.Errorf("%w %v, which has the field %v; %s", ErrAmbiguous, n.goType, path, advice)
}
