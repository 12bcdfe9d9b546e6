package fields

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/codec"
)

// ErrAmbiguous says that a struct with unknown fields may have been edited, moved or replaced.
var ErrAmbiguous = errors.New("it is unclear whether the command edits, moves or replaces the struct")

// Keep returns next with the unknown fields of stored. Both are payloads of the type with this name.
//
// An unknown field stays with its owner, and goes when the owner is removed, replaced or zeroed. If the owner's fate is
// unclear, Keep fails with [ErrAmbiguous]. Old fields, which come from a payload without the mark of [Index.Mark], never
// cause a failure: they are dropped instead, also if the result would exceed sizeMax.
//
// dropped lists the fields that are lost although their owner wasn't plainly removed.
func (x *Index) Keep(s codec.Scope, name string, stored, next []byte, sizeMax int) (merged []byte, dropped []Path, err error) {
	r := x.root(s.Registry, name)
	if r == nil || r.kind == opaque {
		return next, nil, nil
	}
	k := keeper{allOld: !r.syntax.isMarked(stored)}
	_, known, err := recoded(s, name, stored)
	if err != nil && k.allOld {
		return next, x.Unknown(s.Registry, nil, name, stored), nil
	}
	if err != nil {
		return nil, nil, err
	}
	p := parser{x, s.Registry, search{index: x, reg: s.Registry, root: r}.findOwners(stored)}
	before := p.parse(node{shape: shape{syntax: r.syntax}, layout: r.layout, value: known, stored: stored, path: r.name})
	after := p.parse(node{shape: shape{syntax: r.syntax}, layout: r.layout, value: next, path: r.name})
	if before == nil || after == nil {
		return next, nil, nil
	}
	match(before, after)
	if err := k.sift(before, same); err != nil {
		return nil, nil, err
	}
	merged, _ = write(after)
	if len(merged)+MarkSize > min(sizeMax, r.sizeMax) {
		k.dropOld(before)
		merged, _ = write(after)
	}
	merged, err = verified(s, name, merged, next)
	if err != nil && k.allOld {
		return next, x.Unknown(s.Registry, nil, name, stored), nil
	}
	return merged, k.dropped, err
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
	allOld  bool
	dropped []Path
}

// sift leaves in a stored tree only the unknown fields to write back. around is the fate of the node's parent.
func (k *keeper) sift(n *node, around verdict) error {
	fate := n.fate
	if inherits := n.parent != nil && !n.moved && (n.partner == nil) == (n.parent.partner == nil); inherits {
		fate = max(fate, around)
	}
	var kept []unknownField
	for _, f := range n.unknown {
		if k.allOld {
			f.key = n.syntax.markOld(f.key)
		}
		switch {
		case fate == same:
			kept = append(kept, f)
		case blank(n.syntax, f.value): // a newer release reads the same without the field
		case fate == unclear && !k.allOld && !n.syntax.isOld(f.key):
			return fmt.Errorf("%w %v, which has the field %v", ErrAmbiguous, n.goType, f.path)
		default:
			k.dropped = Add(k.dropped, f.path)
		}
	}
	n.unknown = kept
	for _, child := range n.children {
		if err := k.sift(child, fate); err != nil {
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
				k.dropped = Add(k.dropped, f.path)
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
