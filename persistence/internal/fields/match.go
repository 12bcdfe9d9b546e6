package fields

import (
	"bytes"
	"slices"
)

// matcher finds, for each struct of the stored state, its counterpart in the next state and its
// [verdict].
type matcher struct {
	olds, nexts []*node // all structs of the stored state, and of the next state
	edited      []*node // stored structs without a key that were matched despite changes
	undecided   []place
}

// place pairs a stored struct with the struct at the same location in the next state, when the two
// aren't clearly the same object. Its verdict applies unless either is matched elsewhere.
type place struct {
	old, next *node
	verdict   verdict
}

// match pairs the nodes of the stored tree old with those of the tree next, and sets their
// verdicts. The steps run from the strongest evidence to the weakest, because a node is paired only
// once.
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

// inPlace pairs old and next, which have the same location in their states, if they are clearly the
// same object. Otherwise it defers the decision, because old may have moved.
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

// followMoves pairs structs that have moved to another location, if they are unchanged or have the
// same key or id.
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

// reachable returns the elements of structs that could match one of others as far as map keys are
// concerned: the two have the same map keys, or one has none.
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

// inReplacement reports whether next must not inherit old's unknown fields, even if the two are
// equal, because their container was replaced. That is so if old is inside a removed struct and
// next inside a new struct of the same type. It is also so if old has no id, its map entry was
// removed, and next is in a different entry.
func inReplacement(old, next *node) bool {
	replaces := func(gone, added *node) bool { return gone.kind == structure && gone.shape == added.shape }
	return hasUnpairedAncestors(old, next, replaces) || old.identity.role < ownID && inRemovedEntry(old, next)
}

// inRemovedEntry reports whether old is in a collection whose map key is removed, and next in a
// collection under another key.
func inRemovedEntry(old, next *node) bool {
	for gone := old.parent; gone != nil && gone.partner == nil; gone = gone.parent {
		if gone.kind != structure && gone.isInMap() && next.isInOtherEntry(gone) {
			return true
		}
	}
	return false
}

// isInOtherEntry reports whether n is nested in a map value of the same kind as entry, but not
// under entry's map key.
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

// hasUnpairedAncestors reports whether related returns true for some removed ancestor of old and
// some new ancestor of next. On each side, it searches up to the first paired ancestor.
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

// settleUndecided applies the deferred verdicts in m.undecided to the structs that haven't been
// matched at another location.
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

// doubtEdits marks an apparently edited struct as unclear if a move could explain the change
// equally well: another changed struct had its new content before, or has its old content
// afterwards.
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

// doubtRemovals marks an apparently removed struct as unclear if a new struct resembles it, because
// it may have been both edited and moved. Two structs resemble each other if they have the same
// identity, or share a field value that no other struct of their type has, either in the whole
// state or in their list or map.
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

// byName groups structs by their declared key, or else by their identity and first field.
func byName(n *node) trait {
	if n.hasKey() {
		return byIdentity(n)
	}
	return byIdentityAndFirst(n)
}

// noteReplacements marks a removed struct as replaced, so that the loss of its unknown fields is
// logged. It does so if the next state has a new struct of the same type or under the same parent,
// or if another struct has changed to the removed struct's value.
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

// distinct deduplicates the new structs in added. It keeps one of each group that has the same
// identity, field path, map keys and number of new ancestors.
func distinct(added []*node) (some []*node) {
	type likeness struct {
		trait
		path, mapKeys string
		depth         int // number of enclosing nodes that are new too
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
	within *node // next-state parent to which the group is limited; nil for the whole state
	index  int
	value  string
}

// fieldValues returns grouping keys for the non-zero fields of the struct n. Each field has one key
// for the whole state and, if parent isn't nil, one for the children of parent.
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
