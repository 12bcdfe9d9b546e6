package fields

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/codec"
)

// ErrAmbiguous means that [Index.KeepUnknown] can't tell whether a struct with unknown fields was
// edited, moved or replaced.
var ErrAmbiguous = errors.New("it is unclear whether the command edits, moves or replaces the struct")

// Report lists the results of [Index.KeepUnknown] that the caller should log as warnings.
type Report struct {
	// Dropped lists the unknown fields that were discarded, except those whose struct was clearly
	// just removed.
	Dropped []Path
	// Guessed lists the types of changed structs that have no key, so that heuristics decided to
	// keep their unknown fields.
	Guessed []reflect.Type
}

// KeepUnknown copies the unknown fields of the payload stored into the payload next, and returns
// the result. name is the wire name of both payloads.
//
// An unknown field stays with the struct that contained it, and is dropped if that struct is
// removed or replaced. If KeepUnknown can't tell what happened to the struct, it fails with
// [ErrAmbiguous].
//
// Fields that were first stored before Troupe 0.5 are an exception. They come from a payload that
// lacks the flag of [Index.Mark]. KeepUnknown drops these fields rather than fail because of them.
// It also drops them if the result would exceed sizeMax bytes.
func (x *Index) KeepUnknown(s codec.Scope, name string, stored, next []byte, sizeMax int) (merged []byte, report Report, err error) {
	r := x.root(s.Registry, name)
	if r == nil || r.kind == opaque {
		return next, Report{}, nil
	}
	k := keeper{allOld: !r.syntax.isMarked(stored)}
	// Re-encode the stored state without its unknown fields, so that its values can be compared
	// with those of next byte by byte.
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

// verified checks that adding unknown fields hasn't changed the state. It returns the payload
// merged if that decodes to the same value as the payload next, and otherwise next. It fails if
// either can't be decoded.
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
		// The decoder does read the supposedly unknown fields, as it does with names of the legacy
		// dialect.
		return next, nil
	}
	return merged, nil
}

// keeper decides which unknown fields of an entity's stored state are copied into the state that
// replaces it, and reports those that are dropped.
type keeper struct {
	Report
	// allOld is set if the stored payload lacks the mark of [Index.Mark], so that its unknown
	// fields may be dropped instead of causing an error.
	allOld bool
}

// ruling records whether a value in the stored state counts as kept, replaced or unclear, taking
// into account what happened to the values that enclose it. It decides whether the value's unknown
// fields are written back.
type ruling struct {
	fate verdict
	// cause is the stored value whose fate, such as having been replaced, decides whether the
	// unknown fields are kept. It is the value in question or one that encloses it.
	cause *node
	// guessed is set if a heuristic decided that this value is still the same object in the new
	// state. It points to the struct that the heuristic matched: this value or an enclosing one,
	// which has changed and declares no key.
	guessed *node
}

// within determines what an update did to n, a value in the stored state. From best to worst, the
// outcomes are kept, replaced and unclear. r is the outcome for the value that contains n.
//
// The result is normally the worse of r and n's own outcome. For example, the contents of a
// replaced struct count as replaced too. r is ignored in these cases:
//
//   - n has moved.
//   - n's own key shows what happened to it.
//   - Of n and its container, only one has a counterpart in the new state.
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

// ambiguity returns the [ErrAmbiguous] error for the unknown field at path.
func (r ruling) ambiguity(path Path) error {
	if r.cause.hasKey() {
		return fmt.Errorf("%w %v, whose key isn't unique, and which has the field %v", ErrAmbiguous, r.cause.goType, path)
	}
	return fmt.Errorf("%w %v, which has the field %v", ErrAmbiguous, r.cause.layout.goType, path)
}

// sift removes, from the stored value n and the values inside it, the unknown fields that must not
// be copied into the next state, for example because their struct was replaced. around records what
// happened to the value that contains n. sift fails if it can't tell whether to keep a field.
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
		case blank(n.syntax, f.value): // a missing field decodes to zero, so nothing is lost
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

// dropOld removes the unknown fields that were first stored before Troupe 0.5 from tree, and adds
// them to the report. It must run after sift.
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

// write encodes n, a node of the next state, adding to n and its descendants the unknown fields of
// their counterparts in the stored state. changed reports whether it added any.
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
		// The encoder omitted this struct because it is zero. Its stored partner is in the same
		// field, so reuse that key.
		default:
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
