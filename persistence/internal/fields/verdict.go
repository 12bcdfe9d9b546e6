package fields

import (
	"bytes"
	"strconv"
	"strings"
)

// verdict specifies what a command did to a stored struct, and so whether its unknown fields are
// kept.
type verdict uint8

const (
	same     verdict = iota // the struct is unchanged, or was only edited
	replaced                // the struct was replaced by a different one, or zeroed
	unclear
)

// identity is the key by which a struct in an entity's state is matched with its counterpart before
// or after a command. It consists of the values of the fields that are most likely to identify the
// struct.
type identity struct {
	// role is the kind of field that the identity is built from: declaredKey, ownID or text. It is
	// attribute if the struct has none of those, and its serial number or first field is used
	// instead.
	role   role
	values string
}

// identify finds the field values, such as ids and names, by which the struct n can be recognised
// after the state has changed. It stores them in n.names and n.identity. children holds the node of
// each field, or nil for a field that has none.
func (n *node) identify(children []*node) {
	n.names = make([]string, len(children))
	named := false
	for i, f := range n.layout.members {
		switch child := children[i]; {
		case f.role >= text, f.role == nested && f.kind == dynamic && child == nil:
			n.names[i] = string(n.values[i])
		// A nested struct may identify n, as a product identifies an order line, but only if no
		// earlier field does.
		case f.role == nested && child != nil && !named && child.identity.role >= text:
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

// firstValue returns the name and the encoded value of the first encoded field of the struct n,
// joined into one string for comparisons. It returns "" if there is no such field.
func (n *node) firstValue() string {
	if n.first == nil {
		return ""
	}
	return n.first.name + separator + string(n.values[n.first.index])
}

// difference summarises how the known fields of two structs of one type differ.
type difference struct {
	changed []*field
	kept    int // number of non-zero fields that are unchanged

	// renamed lists the potentially identifying fields whose value has changed. cleared and
	// namesKept count those that were emptied and left unchanged. labelKept is set if a Name or
	// Title is unchanged.
	renamed            []*field
	cleared, namesKept int
	labelKept          bool

	timeChanged, serialChanged, collectionChanged bool
	// overwritten is the number of fields that changed from one non-zero value to another.
	overwritten int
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

// isNumberedBy reports whether the value of n's field f equals n's index in its list, counted from
// 0 or from 1.
func (n *node) isNumberedBy(f *field) bool {
	value := n.values[f.index]
	return n.isInList() && (n.syntax.equalsCount(value, n.at) || n.syntax.equalsCount(value, n.at+1))
}

// judgeByRoles decides heuristically whether next is an edit or a replacement of old, a struct
// without a key. It considers which fields have changed, and how likely they are to identify the
// struct.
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
	// No field is unchanged, so nothing indicates an edit rather than a replacement.
	case d.kept == 0 && d.namesKept == 0 && d.overwritten > 1 && !d.collectionChanged:
		return unclear
	case len(d.renamed) == 0 && (d.namesKept > 0 || d.cleared == 0 && (!old.isInList() || old.isZero() || old.identity == next.identity)):
		return same
	case len(d.renamed) == 1 && d.labelKept && d.renamed[0].role == text:
		return same
	}
	return unclear
}

// judgeZeroed decides whether a command has replaced the struct old or only edited it, when all of
// the struct's known fields have become zero. The struct has no key field that could show its
// identity.
//
// The verdict is normally replaced. It is unclear in two cases that look like an ordinary edit:
//
//   - The only changed field is a number or a flag, such as a counter that has dropped to 0.
//   - Only one field has changed, and old is the top-level state.
func judgeZeroed(old *node, d difference) verdict {
	switch {
	case len(d.changed) > 1:
		return replaced
	case old.parent == nil || isNumberOrFlag(d.changed[0].goType):
		return unclear
	}
	return replaced
}

// content returns the encoded value by which the struct n is recognised if a command moves it
// within the entity's state. For a list element, it may omit a leading integer field, which could
// be a line number that changes when the element moves.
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
