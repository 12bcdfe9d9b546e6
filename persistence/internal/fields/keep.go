package fields

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/codec"
)

// ErrAmbiguous says that a struct with unknown fields may have been edited, moved or replaced.
var ErrAmbiguous = errors.New("it is unclear whether the command edits, moves or replaces the struct")

// Report has what the log should say about a call of [Index.Keep].
type Report struct {
	// Dropped lists the fields that are lost although their owner wasn't plainly removed.
	Dropped []Path
	// Guessed lists the types of the changed structs that no key identifies, and whose unknown fields the fallback has kept.
	Guessed []reflect.Type
}

// Keep returns next with the unknown fields of stored. Both are payloads of the type with this name.
//
// An unknown field stays with its owner, and goes when the owner is removed or replaced. If the owner's fate is
// unclear, Keep fails with [ErrAmbiguous]. Old fields, which come from a payload without the mark of [Index.Mark], never
// cause a failure: they are dropped instead, also if the result would exceed sizeMax.
func (x *Index) Keep(s codec.Scope, name string, stored, next []byte, sizeMax int) (merged []byte, report Report, err error) {
	r := x.root(s.Registry, name)
	if r == nil || r.kind == opaque {
		return next, Report{}, nil
	}
	k := keeper{allOld: !r.syntax.isMarked(stored)}
	_, known, err := recoded(s, name, stored)
	if err != nil && k.allOld {
		return next, Report{Dropped: x.Unknown(s.Registry, nil, name, stored)}, nil
	}
	if err != nil {
		return nil, Report{}, err
	}
	p := parser{x, s.Registry, search{index: x, reg: s.Registry, root: r}.findOwners(stored)}
	before := p.parse(node{shape: shape{syntax: r.syntax}, layout: r.layout, value: known, stored: stored, path: r.name})
	after := p.parse(node{shape: shape{syntax: r.syntax}, layout: r.layout, value: next, path: r.name})
	if before == nil || after == nil {
		return next, Report{}, nil
	}
	match(before, after)
	if err := k.sift(before, ruling{}); err != nil {
		return nil, Report{}, err
	}
	merged, _ = write(after)
	if len(merged)+MarkSize > min(sizeMax, r.sizeMax) {
		k.dropOld(before)
		merged, _ = write(after)
	}
	merged, err = verified(s, name, merged, next)
	if err != nil && k.allOld {
		return next, Report{Dropped: x.Unknown(s.Registry, nil, name, stored)}, nil
	}
	return merged, k.Report, err
}

// recoded returns the value in a payload, and this release's encoding of that value.
func recoded(s codec.Scope, name string, payload []byte) (value any, again []byte, err error) {
	if value, err = s.Registry.Decode(s, name, payload); err == nil {
		_, again, err = s.Registry.Encode(s, nil, value)
	}
	return value, again, err
}

// verified returns merged if it decodes to the same value as next. Otherwise it returns next.
func verified(s codec.Scope, name string, merged, next []byte) ([]byte, error) {
	want, wantBytes, err := recoded(s, name, next)
	if err != nil {
		return nil, err
	}
	got, gotBytes, err := recoded(s, name, merged)
	if err != nil {
		return nil, fmt.Errorf("with its unknown fields: %w", err)
	}
	if !bytes.Equal(gotBytes, wantBytes) && !reflect.DeepEqual(got, want) {
		return next, nil // the decoder does read those fields, as with names of the legacy dialect
	}
	return merged, nil
}

// keeper decides which unknown fields are written back.
type keeper struct {
	Report
	allOld bool
}

// ruling is the fate of a stored node, given the nodes around it.
type ruling struct {
	fate    verdict
	cause   *node // the node that has this fate of its own
	guessed *node // the changed struct without a key on whose partner the fate depends, or nil
}

// within returns the ruling for a child of the node that has the ruling r.
func (r ruling) within(n *node) ruling {
	inherits := n.parent != nil && !n.moved && (n.partner == nil) == (n.parent.partner == nil) && !n.isSettled()
	if !inherits || n.fate > r.fate {
		r.fate, r.cause = n.fate, n
	}
	if !inherits || n.isIdentified() {
		r.guessed = nil
	}
	if n.kind == structure && n.parent != nil && n.partner != nil && !n.isIdentified() && !onlyPinnedPartsDiffer(n, n.partner) {
		r.guessed = n
	}
	return r
}

// ambiguity returns the error for a field whose fate is unclear.
func (r ruling) ambiguity(path Path) error {
	if r.cause.hasKey() {
		return fmt.Errorf("%w %v, whose key isn't unique, and which has the field %v", ErrAmbiguous, r.cause.goType, path)
	}
	return fmt.Errorf("%w %v, which has the field %v", ErrAmbiguous, r.cause.layout.goType, path)
}

// sift leaves in a stored tree only the unknown fields to write back. around is the ruling for the node's parent.
func (k *keeper) sift(n *node, around ruling) error {
	r := around.within(n)
	var kept []unknownField
	for _, f := range n.unknown {
		isOld := k.allOld || n.syntax.isOld(f.key)
		if isOld {
			f.key = n.syntax.markOld(f.key)
		}
		switch {
		case r.fate == same:
			kept = append(kept, f)
			if r.guessed != nil && !blank(n.syntax, f.value) && !slices.Contains(k.Guessed, r.guessed.goType) {
				k.Guessed = append(k.Guessed, r.guessed.goType)
			}
		case blank(n.syntax, f.value): // a newer release reads the same without the field
		case r.fate == unclear && !isOld:
			return r.ambiguity(f.path)
		default:
			k.Dropped = Add(k.Dropped, f.path)
		}
	}
	n.unknown = kept
	for _, child := range n.children {
		if err := k.sift(child, r); err != nil {
			return err
		}
	}
	return nil
}

// dropOld removes the old fields from a sifted tree.
func (k *keeper) dropOld(tree *node) {
	for _, n := range appendStructs(nil, tree) {
		var kept []unknownField
		for _, f := range n.unknown {
			if n.syntax.isOld(f.key) {
				k.Dropped = Add(k.Dropped, f.path)
			} else {
				kept = append(kept, f)
			}
		}
		n.unknown = kept
	}
}

// write returns the value of a node of the next state with the unknown fields of all partners, and whether there are any.
func write(n *node) (value []byte, changed bool) {
	form := n.kind
	if form == structure {
		form = mapping
	}
	items, _ := split(n.syntax, form, n.value)
	for _, child := range n.children {
		switch value, ok := write(child); {
		case !ok:
			continue
		case child.at >= 0:
			items[child.at] = value
		default: // an omitted struct is zero, so its partner has the same slot
			items = append(items, child.partner.key, value)
		}
		changed = true
	}
	if n.partner != nil {
		for _, f := range n.partner.unknown {
			items, changed = append(items, f.key, f.value), true
		}
	}
	if !changed {
		return n.value, false
	}
	value = n.syntax.join(form, items)
	if n.typeName != "" {
		value = appendTyped(n.typeName, value)
	}
	return value, true
}
