package fields

import (
	"bytes"
	"strconv"
	"strings"
)

// verdict says how a stored struct relates to a struct of the next state.
type verdict uint8

const (
	same     verdict = iota // unchanged or edited
	replaced                // another owner has its place, or it was zeroed
	unclear
)

// identity is what a struct is looked up by: the values of its fields with the strongest role.
type identity struct {
	role   role // declaredKey, ownID, text, or attribute for the serial number or the first field of a struct without the others
	values string
}

// identify sets the names and the identity of a struct. children has the nodes of its members.
func (n *node) identify(children []*node) {
	n.names = make([]string, len(children))
	named := false
	for i, f := range n.layout.members {
		switch child := children[i]; {
		case f.role >= text, f.role == nested && f.kind == dynamic && child == nil:
			n.names[i] = string(n.values[i])
		case f.role == nested && child != nil && !named && child.identity.role >= text: // as a line's product; later structs are mere parts
			n.names[i] = child.identity.values
		}
		named = named || n.names[i] != ""
	}
	for _, r := range []role{declaredKey, ownID, text} {
		var values strings.Builder
		for i, f := range n.layout.members {
			if n.names[i] != "" && (f.role == r || r == text) {
				values.WriteString(strconv.Itoa(i) + separator + n.names[i] + separator)
			}
		}
		if values.Len() > 0 {
			n.identity = identity{r, values.String()}
			return
		}
	}
	for i, f := range n.layout.members {
		if f.role == serial && n.values[i] != nil {
			n.identity = identity{attribute, f.name + separator + string(n.values[i])}
			return
		}
	}
	n.identity = identity{attribute, n.firstValue()}
}

// firstValue returns the name and the value of the first field of a struct.
func (n *node) firstValue() string {
	if n.first == nil {
		return ""
	}
	return n.first.name + separator + string(n.values[n.first.index])
}

// difference compares the known fields of two structs of one type.
type difference struct {
	changed []*field
	kept    int // fields that aren't zero

	// These are about the fields that may identify the stored struct.
	renamed            []*field
	cleared, namesKept int
	labelKept          bool

	timeChanged, serialChanged, collectionChanged bool
	overwritten                                   int // fields that had a value, and have another value that isn't zero
}

func compare(old, next *node) (d difference) {
	for i, f := range old.layout.members {
		switch {
		case !bytes.Equal(old.values[i], next.values[i]):
			d.changed = append(d.changed, f)
			d.timeChanged = d.timeChanged || f.role == timestamp
			d.collectionChanged = d.collectionChanged || isCollection(f.goType)
			if old.values[i] != nil && next.values[i] != nil {
				d.overwritten++
				d.serialChanged = d.serialChanged || f.role == serial && !(old.isNumberedBy(f) && next.isNumberedBy(f))
			}
		case old.values[i] != nil:
			d.kept++
		}
		switch was, is := old.names[i], next.names[i]; {
		case was == "":
		case was == is:
			d.namesKept++
			d.labelKept = d.labelKept || f.role == label
		case is == "" && f.role < ownID:
			d.cleared++
		default:
			d.renamed = append(d.renamed, f)
		}
	}
	return d
}

// isNumberedBy reports whether a field of a struct has the struct's position in a list, counted from 0 or from 1.
func (n *node) isNumberedBy(f *field) bool {
	value := n.values[f.index]
	return n.isInList() && (n.syntax.equalsCount(value, n.at) || n.syntax.equalsCount(value, n.at+1))
}

// judgeByRoles is [judge] for a struct that no key identifies.
func judgeByRoles(old, next *node) verdict {
	d := compare(old, next)
	switch {
	case len(d.changed) == 0:
		return same
	case next.isZero():
		return judgeZeroed(old, d)
	case old.parent == nil: // the persistence id identifies the whole state
		return same
	case old.identity.role == ownID && old.identity == next.identity:
		return same
	case d.kept == 0 && d.namesKept == 0 && len(d.changed) > 1 && len(d.renamed)+d.cleared > 0:
		return replaced
	case d.serialChanged:
		return unclear
	case d.kept == 0 && d.namesKept == 0 && d.overwritten > 1 && !d.collectionChanged: // nothing is left that shows an edit
		return unclear
	case len(d.renamed) == 0 && (d.namesKept > 0 || d.cleared == 0 && (!old.isInList() || old.isZero() || old.identity == next.identity)):
		return same
	case len(d.renamed) == 1 && d.labelKept && d.renamed[0].role == text:
		return same
	}
	return unclear
}

// judgeZeroed is judgeByRoles for a struct whose known fields are all zero now. An edit of the only field that wasn't zero has
// the same result.
func judgeZeroed(old *node, d difference) verdict {
	switch {
	case len(d.changed) > 1:
		return replaced
	case old.parent == nil || isNumberOrFlag(d.changed[0].goType):
		return unclear
	}
	return replaced
}

// content returns what stays equal when a struct moves: its value, but without a first field that may be its number in a list.
func (n *node) content() string {
	f := n.first
	switch {
	case !n.isInList() || f == nil || !isInteger(f.goType) || len(n.values) == 1:
		return string(n.value)
	case f.role >= reference && !n.hasNameBesides(f): // equal attributes alone are no evidence that ids were reassigned
		return string(n.value)
	}
	var rest strings.Builder
	for i, value := range n.values {
		if i != f.index {
			rest.Write(value)
			rest.WriteString(separator)
		}
	}
	return rest.String()
}

func (n *node) hasNameBesides(f *field) bool {
	for i, name := range n.names {
		if name != "" && i != f.index {
			return true
		}
	}
	return false
}
