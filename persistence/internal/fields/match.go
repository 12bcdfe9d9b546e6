package fields

import (
	"bytes"
	"slices"
)

// matcher finds the partner and the fate of each struct of the stored state.
type matcher struct {
	olds, nexts []*node // all structs
	edited      []*node // stored structs that differ from their partners
	undecided   []place
}

// place has a stored struct and its successor, which is not evidently the same owner.
type place struct {
	old, next *node
	verdict   verdict
}

// match begins with the strongest evidence.
func match(old, next *node) {
	m := &matcher{olds: appendStructs(nil, old), nexts: appendStructs(nil, next)}
	m.inPlace(old, next)
	m.followMoves()
	m.settleUndecided()
	m.doubtEdits()
	m.doubtRemovals()
}

// inPlace pairs two nodes with the same place if they are the same owner.
func (m *matcher) inPlace(old, next *node) {
	if old.shape != next.shape {
		return
	}
	if v := judgeNode(old, next); v == same {
		m.pair(old, next)
	} else {
		m.undecided = append(m.undecided, place{old, next, v})
	}
}

// judgeNode is judge for any node. A list or a map owns no fields.
func judgeNode(old, next *node) verdict {
	if old.kind != structure {
		return same
	}
	return judge(old, next)
}

// pair makes two nodes partners, and matches their children.
func (m *matcher) pair(old, next *node) {
	old.partner, next.partner = next, old
	if old.kind == structure && old.parent != nil && !bytes.Equal(old.value, next.value) {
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
}

func unpaired(nodes []*node) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.partner != nil })
}

func group[K comparable](nodes []*node, key func(*node) K) map[K][]*node {
	groups := make(map[K][]*node, len(nodes))
	for _, n := range nodes {
		k := key(n)
		groups[k] = append(groups[k], n)
	}
	return groups
}

// trait is a property by which nodes of one shape are grouped.
type trait struct {
	shape
	identity identity
	value    string
}

func byValue(n *node) trait    { return trait{shape: n.shape, value: string(n.value)} }
func byContent(n *node) trait  { return trait{shape: n.shape, value: n.content()} }
func byIdentity(n *node) trait { return trait{shape: n.shape, identity: n.identity} }

func byIdentityAndFirst(n *node) trait { return trait{n.shape, n.identity, n.firstValue()} }

// followMoves pairs structs that have left their place: those that are unchanged, and those with the same key or id.
func (m *matcher) followMoves() {
	olds, nexts := unpaired(m.olds), unpaired(m.nexts)
	oldValues, nextValues := group(olds, byValue), group(nexts, byValue)
	oldKeys, nextKeys := group(olds, byIdentity), group(nexts, byIdentity)
	for _, next := range nexts {
		// A zeroed field equals every other zeroed field.
		value := byValue(next)
		if next.partner == nil && (!next.isZero() || next.isInList()) {
			m.move(oldValues[value], nextValues[value])
			delete(oldValues, value)
		}
		if key := byIdentity(next); next.partner == nil && next.identity.role >= ownID && len(oldKeys[key]) == 1 && len(nextKeys[key]) == 1 {
			m.move(oldKeys[key], nextKeys[key])
		}
	}
}

// move pairs stored structs with the structs that look like them in other places.
func (m *matcher) move(olds, nexts []*node) {
	olds = unpaired(olds)
	if len(olds) == 0 {
		return
	}
	nexts = slices.DeleteFunc(unpaired(nexts), func(next *node) bool { return inReplacement(olds[0], next) && inReplacement(olds[len(olds)-1], next) })
	if len(nexts) == 0 {
		return
	}
	together := len(olds) == len(nexts) && inOneList(olds) && inOneList(nexts)
	certain := together || len(olds) >= len(nexts) && interchangeable(olds)
	for i, old := range olds {
		if !certain {
			old.fate = unclear
		}
		if i < len(nexts) {
			old.moved, nexts[i].moved = true, true
			m.pair(old, nexts[i])
		}
	}
}

func inOneList(nodes []*node) bool {
	return !slices.ContainsFunc(nodes, func(n *node) bool { return !n.isInList() || n.parent != nodes[0].parent })
}

// interchangeable reports whether stored nodes have the same unknown fields too.
func interchangeable(olds []*node) bool {
	return !slices.ContainsFunc(olds, func(n *node) bool { return !bytes.Equal(n.stored, olds[0].stored) })
}

// inReplacement reports whether old is a part of a struct without a partner, and next a part of a new struct of that type.
// The parts of a replacement inherit nothing, even if they equal the parts of the replaced struct.
func inReplacement(old, next *node) bool {
	for gone := old.parent; gone != nil && gone.partner == nil; gone = gone.parent {
		for added := next.parent; added != nil && added.partner == nil; added = added.parent {
			if gone.kind == structure && gone.shape == added.shape {
				return true
			}
		}
	}
	return false
}

// settleUndecided gives the structs that haven't moved the verdict about their place.
func (m *matcher) settleUndecided() {
	for i := 0; i < len(m.undecided); i++ { // pair adds places
		p := m.undecided[i]
		if p.old.partner != nil || p.next.partner != nil {
			continue
		}
		p.old.fate = max(p.old.fate, p.verdict)
		if p.verdict == unclear {
			m.pair(p.old, p.next) // to learn which of its parts are still there
		}
	}
}

// doubtEdits doubts an edit that a move would explain as well: a changed struct elsewhere had the new content, or has the old content.
func (m *matcher) doubtEdits() {
	changed := func(nodes []*node) []*node {
		return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.isUnchanged() || n.isZero() })
	}
	olds, nexts := group(changed(m.olds), byContent), group(changed(m.nexts), byContent)
	for _, old := range m.edited {
		was, is := byContent(old), byContent(old.partner)
		if old.identity.role == declaredKey || was == is {
			continue
		}
		if len(nexts[was]) > 0 || len(olds[is]) > 0 {
			old.fate = unclear
		}
		for _, rival := range olds[is] {
			rival.fate = unclear
		}
		olds[is] = olds[is][:min(1, len(olds[is]))] // each rival is visited once
	}
}

// doubtRemovals doubts the removal of a struct if a new struct resembles it, because the struct may have been edited and moved.
// Two structs resemble each other if they have the same identity, or share a value that no other struct of their type has, in the
// state or in their list or map.
func (m *matcher) doubtRemovals() {
	gone, added := unpaired(m.olds), unpaired(m.nexts)
	if len(gone) == 0 || len(added) == 0 {
		return
	}
	namesakes, newcomers := group(distinct(added), byIdentityAndFirst), group(added, func(n *node) *node { return n.parent })
	olds := groupByFields(m.olds, func(n *node) *node { return n.parent.partner })
	nexts := groupByFields(m.nexts, func(n *node) *node { return n.parent })
	for _, old := range gone {
		if old.parent == nil {
			continue
		}
		if old.parent.partner != nil && len(newcomers[old.parent.partner]) > 0 {
			old.fate = max(old.fate, replaced)
		}
		resembles := func(next *node) bool {
			return next.partner == nil && (old.identity.role < ownID || old.identity == next.identity) && !inReplacement(old, next)
		}
		if !old.isZero() && slices.ContainsFunc(namesakes[byIdentityAndFirst(old)], resembles) {
			old.fate = unclear
		}
		for _, value := range old.fieldValues(old.parent.partner) {
			if len(olds[value]) == 1 && len(nexts[value]) == 1 && resembles(nexts[value][0]) {
				old.fate = unclear
			}
		}
	}
}

// distinct returns one of all new structs that have the same identity and first field, and are parts of new structs of the same types.
func distinct(added []*node) (some []*node) {
	type likeness struct {
		trait
		path  string
		depth int // within new nodes
	}
	seen := map[likeness]bool{}
	for _, n := range added {
		l := likeness{trait: byIdentityAndFirst(n), path: n.path}
		for around := n.parent; around != nil && around.partner == nil; around = around.parent {
			l.depth++
		}
		if !seen[l] {
			seen[l], some = true, append(some, n)
		}
	}
	return some
}

// fieldValue is the value of one field in structs of one shape.
type fieldValue struct {
	shape
	within *node // the parent in the next state; nil for the whole state
	index  int
	value  string
}

// fieldValues returns the values of a struct that aren't zero: within the whole state, and within a parent unless that is nil.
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
