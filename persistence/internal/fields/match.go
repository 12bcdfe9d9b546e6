package fields

import (
	"bytes"
	"slices"
)

// matcher finds, for each struct of the stored state, its counterpart in the next state and its
// [verdict].
type matcher struct {
	// olds lists all structs in the entity's stored state, and nexts all structs in the state that
	// is about to replace it.
	olds, nexts []*node
	// edited lists the structs of the stored state that declare no key field, and were matched with
	// a struct of the new state although their content differs.
	edited    []*node
	undecided []place
}

// place pairs a stored struct with the struct at the same location in the new state, when the two
// aren't clearly the same object. verdict is the provisional conclusion, such as that the stored
// struct was replaced. It applies unless either struct is later matched at another location.
type place struct {
	old, next *node
	verdict   verdict
}

// match pairs the structs, lists and maps of the stored state old with those of the new state next.
// It records for each stored struct whether it was kept, was replaced, or has an unclear fate. The
// steps run from the strongest evidence to the weakest, because a node is paired only once.
func match(old, next *node) {
	m := &matcher{olds: appendStructs(nil, old), nexts: appendStructs(nil, next)}
	m.surveyKeys()
	m.inPlace(old, next)
	m.followKeys()
	m.followMoves()
	m.settleUndecided()
	m.doubtEdits()
	m.doubtRemovals()
	m.noteReplacements()
}

// inPlace compares old, a value in the stored state, with next, the value at the same location in
// the new state. It pairs them if they are clearly the same object. Otherwise it defers the
// decision, because old may have moved.
func (m *matcher) inPlace(old, next *node) {
	if old.shape != next.shape {
		return
	}
	if v := judge(old, next); v == same {
		m.pair(old, next)
	} else {
		m.undecided = append(m.undecided, place{old, next, v})
	}
}

// pair records that the stored node old corresponds to next, and then matches their children.
func (m *matcher) pair(old, next *node) {
	old.partner, next.partner = next, old
	if old.kind == structure && old.parent != nil && !old.isIdentified() && !bytes.Equal(old.value, next.value) {
		m.edited = append(m.edited, old)
	}
	if len(old.children) == 0 {
		return
	}
	olds, nexts := unpaired(old.children), unpaired(next.children)
	if old.kind == list {
		m.matchList(olds, nexts)
		return
	}
	bySlot := group(nexts, func(n *node) string { return n.slot })
	for _, child := range olds {
		for _, successor := range bySlot[child.slot] {
			m.inPlace(child, successor)
		}
	}
	m.pairSiblings(olds, nexts)
}

func (m *matcher) pairMoved(old, next *node) {
	old.moved, next.moved = true, true
	m.pair(old, next)
}

func filter(nodes []*node, keep func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !keep(n) })
}

func unpaired(nodes []*node) []*node {
	return filter(nodes, func(n *node) bool { return n.partner == nil })
}

func group[K comparable](nodes []*node, key func(*node) K) map[K][]*node {
	groups := make(map[K][]*node, len(nodes))
	for _, n := range nodes {
		k := key(n)
		groups[k] = append(groups[k], n)
	}
	return groups
}

// trait is a map key that groups nodes of the same type by their identity, their value, or both.
type trait struct {
	shape
	identity identity
	value    string
}

func byValue(n *node) trait    { return trait{shape: n.shape, value: string(n.value)} }
func byContent(n *node) trait  { return trait{shape: n.shape, value: n.content()} }
func byIdentity(n *node) trait { return trait{shape: n.shape, identity: n.identity} }

func byIdentityAndFirst(n *node) trait { return trait{n.shape, n.identity, n.firstValue()} }

func byParent(n *node) *node { return n.parent }

// followMoves pairs structs of the stored state with structs at other locations in the new state,
// if they are equal or have the same key or id. A moved struct thus keeps its unknown fields.
func (m *matcher) followMoves() {
	olds, nexts := filter(unpaired(m.olds), func(n *node) bool { return !n.isPinned() }), unpaired(m.nexts)
	oldValues, nextValues := groupInScopes(olds, byValue), groupInScopes(filter(nexts, (*node).mayMove), byValue)
	oldKeys, nextKeys := group(olds, byIdentity), group(nexts, byIdentity)
	moveEqual := func(value scopedTrait) {
		m.move(oldValues[value], nextValues[value])
		delete(oldValues, value)
	}
	for _, next := range filter(nexts, (*node).mayMove) {
		if all := (scopedTrait{trait: byValue(next), all: true}); next.partner == nil && len(oldValues[all]) > 0 {
			// Prefer a struct under the same key in another map.
			for _, equal := range filter(nextValues[all], (*node).hasMapKeys) {
				moveEqual(scopedTrait{trait: all.trait, mapKeys: equal.mapKeys})
			}
			moveEqual(all)
		}
		key := byIdentity(next)
		isUnique := next.identity.role >= ownID && len(oldKeys[key]) == 1 && len(nextKeys[key]) == 1
		if next.partner == nil && isUnique {
			m.move(oldKeys[key], nextKeys[key])
		}
	}
}

// reachable returns the elements of structs that could be another version of some struct in others,
// judging only by the map keys under which they are nested. For example, a struct inside m["a"]
// can't match one inside m["b"]. A struct that is under no map key can match any struct.
func reachable(structs, others []*node) []*node {
	keys := group(others, func(n *node) string { return n.mapKeys })
	return filter(structs, func(n *node) bool { return !n.hasMapKeys() || len(keys[""])+len(keys[n.mapKeys]) > 0 })
}

// move pairs the stored structs olds with nexts, similar structs at other locations in the next
// state. It marks the stored structs as unclear if the assignment is ambiguous.
func (m *matcher) move(olds, nexts []*node) {
	if len(olds) == 0 {
		return
	}
	olds, nexts = unpaired(olds), unpaired(nexts)
	olds, nexts = reachable(olds, nexts), reachable(nexts, olds)
	if len(olds) == 0 {
		return
	}
	nexts = slices.DeleteFunc(nexts, func(next *node) bool { return inReplacement(olds[0], next) && inReplacement(olds[len(olds)-1], next) })
	if len(nexts) == 0 {
		return
	}
	together := len(olds) == len(nexts) && inOneList(olds) && inOneList(nexts)
	certain := together || len(olds) >= len(nexts) && interchangeable(olds)
	for i, old := range olds {
		if !certain || i < len(nexts) && underOtherKeys(old, nexts[i]) {
			old.fate = unclear
		}
		if i < len(nexts) {
			m.pairMoved(old, nexts[i])
		}
	}
}

func inOneList(nodes []*node) bool {
	return !slices.ContainsFunc(nodes, func(n *node) bool { return !n.isInList() || n.parent != nodes[0].parent })
}

// interchangeable reports whether all nodes in olds have identical stored bytes, including their
// unknown fields.
func interchangeable(olds []*node) bool {
	return !slices.ContainsFunc(olds, func(n *node) bool { return !bytes.Equal(n.stored, olds[0].stored) })
}

// inReplacement reports whether the container of the stored struct old was replaced by the
// container of the new struct next. If so, next must not inherit old's unknown fields, even if the
// two are equal. There are two cases:
//
//   - old is inside a removed struct, and next is inside an added struct of that same type.
//   - old has no id, the map entry that contained it was removed, and next is in a different entry.
func inReplacement(old, next *node) bool {
	replaces := func(gone, added *node) bool { return gone.kind == structure && gone.shape == added.shape }
	return hasUnpairedAncestors(old, next, replaces) || old.identity.role < ownID && inRemovedEntry(old, next)
}

// inRemovedEntry reports whether the stored node old is in a list or map that was the value of a
// removed map entry, while the new node next is in a collection of that type under another map key.
func inRemovedEntry(old, next *node) bool {
	for gone := old.parent; gone != nil && gone.partner == nil; gone = gone.parent {
		if gone.kind != structure && gone.isInMap() && next.isInOtherEntry(gone) {
			return true
		}
	}
	return false
}

// isInOtherEntry reports whether n is nested under a different map key than entry, which is a value
// in a map. For example, entry is orders["a"], and n is part of orders["b"]. Both of these
// conditions must hold:
//
//   - One of the map values that enclose n has the type of entry.
//   - None of the map values that enclose n has the key of entry.
func (n *node) isInOtherEntry(entry *node) (found bool) {
	for around := n.parent; around != nil; around = around.parent {
		if !around.isInMap() {
			continue
		}
		if around.slot == entry.slot {
			return false
		}
		found = found || around.shape == entry.shape
	}
	return found
}

// hasUnpairedAncestors reports whether related returns true for some removed ancestor of the stored
// node old and some added ancestor of the new node next. On each side, the search stops at the
// first ancestor that exists in both states.
func hasUnpairedAncestors(old, next *node, related func(gone, added *node) bool) bool {
	for gone := old.parent; gone != nil && gone.partner == nil; gone = gone.parent {
		for added := next.parent; added != nil && added.partner == nil; added = added.parent {
			if related(gone, added) {
				return true
			}
		}
	}
	return false
}

// settleUndecided decides the fate of each stored struct whose location holds a possibly different
// object in the new state. If neither struct has been matched at another location, the provisional
// conclusion in m.undecided applies.
func (m *matcher) settleUndecided() {
	for i := 0; i < len(m.undecided); i++ { // pair may append to m.undecided
		p := m.undecided[i]
		if p.old.partner != nil || p.next.partner != nil {
			continue
		}
		p.old.fate = max(p.old.fate, p.verdict)
		if p.verdict == unclear {
			m.pair(p.old, p.next) // to find out which of its nested structs still exist
		}
	}
}

// doubtEdits finds stored structs that seem to have been edited in place, but may instead have
// moved, and marks their fate as unclear. A move is plausible if another changed struct had this
// struct's new content before the change, or has its old content afterwards.
func (m *matcher) doubtEdits() {
	olds, nexts := groupInScopes(changedStructs(m.olds), byContent), groupInScopes(changedStructs(m.nexts), byContent)
	for _, old := range m.edited {
		was, is := byContent(old), byContent(old.partner)
		if was == is {
			continue
		}
		for _, scope := range old.scopes(was) {
			if len(nexts[scope]) > 0 {
				old.fate = unclear
			}
		}
		for _, scope := range old.scopes(is) {
			for _, rival := range olds[scope] {
				old.fate = unclear
				if !rival.isIdentified() {
					rival.fate = unclear
				}
			}
			olds[scope] = olds[scope][:min(1, len(olds[scope]))] // each rival is visited once
		}
	}
}

func changedStructs(structs []*node) []*node {
	return filter(structs, func(n *node) bool { return !n.isUnchanged() && !n.isZero() })
}

// doubtRemovals examines the stored structs that seem to have been removed from the state. If a
// newly added struct resembles one of them, the stored struct may really have been edited and
// moved, so its fate is marked as unclear. Either of these counts as a resemblance:
//
//   - The two structs have the same identifying fields, such as an id.
//   - They share a field value that is unique among the structs of their type. It is enough that
//     the value is unique within their list or map.
func (m *matcher) doubtRemovals() {
	gone, added := unpaired(m.olds), unpaired(m.nexts)
	if len(gone) == 0 || len(added) == 0 {
		return
	}
	namesakes := groupInScopes(distinct(added), byName)
	olds := groupByFields(m.olds, func(n *node) *node { return n.parent.partner })
	nexts := groupByFields(m.nexts, byParent)
	for _, old := range gone {
		if old.parent == nil || old.keyDecides || old.isPinned() {
			continue
		}
		resembles := func(next *node) bool {
			hasOtherID := old.identity.role >= ownID && old.identity != next.identity
			return next.partner == nil && !hasOtherID && !underOtherKeys(old, next) && !inReplacement(old, next)
		}
		for _, scope := range old.scopes(byName(old)) {
			if !old.isZero() && slices.ContainsFunc(namesakes[scope], resembles) {
				old.fate = unclear
			}
		}
		for _, value := range old.fieldValues(old.parent.partner) {
			if len(olds[value]) == 1 && len(nexts[value]) == 1 && resembles(nexts[value][0]) {
				old.fate = unclear
			}
		}
	}
}

// byName returns a map key under which structs that are probably the same object are grouped. It
// uses n's declared key if there is one, and otherwise the first field and the fields most likely
// to identify n, such as an id.
func byName(n *node) trait {
	if n.hasKey() {
		return byIdentity(n)
	}
	return byIdentityAndFirst(n)
}

// noteReplacements finds the stored structs that an update has replaced rather than just removed,
// and marks them so that the loss of their unknown fields is logged. A struct that is missing from
// the new state counts as replaced in any of these cases:
//
//   - A struct of the same type was added.
//   - A struct was added under the same parent.
//   - Another struct was changed to have the missing struct's value.
func (m *matcher) noteReplacements() {
	added := unpaired(m.nexts)
	shapes, parents := group(added, func(n *node) shape { return n.shape }), group(added, byParent)
	values := group(changedStructs(m.nexts), byValue)
	for _, old := range unpaired(m.olds) {
		hasNewSibling := old.parent != nil && old.parent.partner != nil && len(parents[old.parent.partner]) > 0
		if hasNewSibling || len(shapes[old.shape]) > 0 || len(values[byValue(old)]) > 0 {
			old.fate = max(old.fate, replaced)
		}
	}
}

// distinct deduplicates added, the structs of the new state that have no counterpart in the stored
// state. Structs count as duplicates if they have the same identifying fields, field path and
// enclosing map keys, and equally many newly added ancestors.
func distinct(added []*node) (some []*node) {
	type likeness struct {
		trait
		path, mapKeys string
		// depth is the number of enclosing structs, lists and maps that, like this struct, have no
		// counterpart in the stored state.
		depth int
	}
	seen := map[likeness]bool{}
	for _, n := range added {
		l := likeness{trait: byName(n), path: n.path, mapKeys: n.mapKeys}
		for around := n.parent; around != nil && around.partner == nil; around = around.parent {
			l.depth++
		}
		if !seen[l] {
			seen[l], some = true, append(some, n)
		}
	}
	return some
}

// fieldValue is a map key that groups the structs of one type that have the same value in one
// field.
type fieldValue struct {
	shape
	// within is the list, map or struct of the new state whose children are compared by this field
	// value. If it is nil, the structs of the whole state are compared.
	within *node
	index  int
	value  string
}

// fieldValues returns map keys for finding the structs that share a non-zero field value with the
// struct n. For each such field it returns one key for searching the whole state and, if parent
// isn't nil, another for searching only the children of parent.
func (n *node) fieldValues(parent *node) (all []fieldValue) {
	for i, value := range n.values {
		if value == nil {
			continue
		}
		all = append(all, fieldValue{n.shape, nil, i, string(value)})
		if parent != nil {
			all = append(all, fieldValue{n.shape, parent, i, string(value)})
		}
	}
	return all
}

func groupByFields(structs []*node, parentOf func(*node) *node) map[fieldValue][]*node {
	groups := map[fieldValue][]*node{}
	for _, n := range structs {
		if n.parent == nil {
			continue
		}
		for _, value := range n.fieldValues(parentOf(n)) {
			groups[value] = append(groups[value], n)
		}
	}
	return groups
}
