package fidelity

import (
	"bytes"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/clone"
	"github.com/troupe-go/troupe/internal/storage/fields"
)

// Compare returns nil if a program can't tell copied from original. Otherwise its error names the
// fields that differ, but none of their data. A NaN equals a NaN. reg is needed only for the level
// [Encoded].
func (c *Checker) Compare(reg *codec.Registry, level Level, original, copied any) error {
	w := comparison{checker: c, reg: reg, level: level}
	w.compareStates(original, copied)
	for a, b := range w.spans.overlaps() {
		if !w.isSharedInCopy(a, b) {
			if w.shared == nil {
				w.shared = map[uintptr]bool{}
			}
			w.shared[a.start], w.shared[b.start] = true, true
		}
	}
	if w.shared != nil { // spans don't record their fields, which keeps the usual case fast
		w.visited = visits{}
		w.compareStates(original, copied)
	}
	return w.found.err()
}

// comparison holds the state of one call of [Checker.Compare]. It continues after a difference,
// because the first one that it meets depends on the order of maps, and errors must be reproducible.
//
// In its methods, a is a part of the original, b is the same part of the copy, and at is the name of
// the innermost field around them.
type comparison struct {
	checker *Checker
	reg     *codec.Registry
	level   Level
	wanted  traits
	found   differences

	spans spans
	// twins holds, for the number of each span, the start of the corresponding memory in the copy. It
	// stays empty at the level Encoded.
	twins []uintptr
	// shared holds the starts of the spans that are shared only in the original. It is nil during the
	// first walk.
	shared  map[uintptr]bool
	visited visits
	depth   int
	// recent holds plans for values in interfaces. Searching it is much faster than the checker's cache.
	recent []heldPlan
}

// visit identifies a pair of pointers, maps or slices whose contents were compared.
type visit struct {
	a, b   uintptr
	length int
	plan   *plan
}

// visits is a set of visits.
type visits struct {
	// first holds the plan of the first pointer or map with each address in the original. This covers
	// nearly all visits, and is several times as fast as a map with a larger key. The address in the copy
	// can be left out, because the spans reveal a second one.
	first  map[uintptr]*plan
	others map[visit]bool
}

// add adds v, and reports whether it is new.
func (s *visits) add(v visit) bool {
	if s.first == nil {
		s.first, s.others = map[uintptr]*plan{}, map[visit]bool{}
	}
	if v.plan.form != slice {
		switch s.first[v.a] {
		case nil:
			s.first[v.a] = v.plan
			return true
		case v.plan:
			return false
		}
	}
	isNew := !s.others[v]
	s.others[v] = true
	return isNew
}

// heldPlan is the plan of a value in an interface, with the plan of that interface.
type heldPlan struct {
	*plan
	holder *plan
}

// isSharedInCopy reports whether two overlapping spans of the original overlap in the same way in the
// copy. An adapter may restore that, but the codec never does.
func (w *comparison) isSharedInCopy(a, b *span) bool {
	return w.level != Encoded && b.start-a.start == w.twins[b.number()]-w.twins[a.number()]
}

func (w *comparison) compareStates(original, copied any) {
	a, b := reflect.ValueOf(original), reflect.ValueOf(copied)
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		w.compareDynamic(nil, "the state", a, b)
		return
	}
	// Without this step, a state with a mutex might be taken for a service, and not be compared.
	if w.level != Encoded && a.Kind() == reflect.Pointer && !a.IsNil() && !b.IsNil() {
		a, b = a.Elem(), b.Elem()
	}
	p := w.checker.planOf(w.reg, w.level, a.Type(), fields.Encoding{})
	w.wanted = p.wanted()
	w.compare(p, p.typ.String(), a, b)
}

func (w *comparison) compare(p *plan, at string, a, b reflect.Value) {
	same := true
	switch p.form {
	case scalar:
		same = isSameScalar(a, b)
	case instant:
		x, _ := reflect.TypeAssert[time.Time](a)
		y, _ := reflect.TypeAssert[time.Time](b)
		same = x.Equal(y)
	case opaque:
		same = w.isSameOpaque(a, b)
	case omitted:
		if !isBlank(a, false) {
			w.found.add(difference{at: at, problem: notStored})
		}
	case optional:
		if p.omits(a) {
			same = isBlank(a, true)
		} else if p.elem.traits&w.wanted != 0 {
			w.compare(p.elem, at, a, b)
		}
	case dynamic:
		w.compareDynamic(p, at, a.Elem(), b.Elem())
	case structure:
		w.compareFields(p, a, b)
	case array:
		w.compareElements(p, at, a, b)
	case pointer, slice, mapping:
		same = w.compareReferences(p, at, a, b)
	}
	if !same {
		w.found.add(difference{at: at, problem: otherValue})
	}
}

func isSameScalar(a, b reflect.Value) bool {
	switch {
	case a.Kind() == reflect.String:
		return a.String() == b.String()
	case a.CanInt():
		return a.Int() == b.Int()
	}
	return a.Equal(b) || !a.Equal(a) && !b.Equal(b) // only a NaN differs from itself
}

// isSameOpaque compares values that have encoding methods, or that aren't data. Equal values of such
// types may differ in their private fields, so below the level Exact only a total loss counts.
func (w *comparison) isSameOpaque(a, b reflect.Value) bool {
	if w.level == Exact && a.Kind() != reflect.Func {
		return reflect.DeepEqual(a.Interface(), b.Interface())
	}
	return !b.IsZero() || isBlank(a, true)
}

func (w *comparison) compareFields(p *plan, a, b reflect.Value) {
	if p.hasPrivate {
		a, b = addressable(a), addressable(b)
	}
	for i := range p.fields {
		switch f := &p.fields[i]; {
		case f.traits&w.wanted == 0:
		case p.hasPrivate && f.form != scalar:
			w.compare(f.plan, f.name, clone.FieldOf(a, f.index), clone.FieldOf(b, f.index))
		default:
			w.compare(f.plan, f.name, a.Field(f.index), b.Field(f.index))
		}
	}
}

// addressable returns v, or a copy of it if v isn't a variable.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	return variable
}

// compareDynamic compares the contents of two interfaces that have the plan holder. A nil interface is
// passed as the zero Value.
func (w *comparison) compareDynamic(holder *plan, at string, a, b reflect.Value) {
	x, y := typeOf(a), typeOf(b)
	switch {
	case x != y:
		isNilCollection := y == nil && (a.Kind() == reflect.Slice || a.Kind() == reflect.Map) && a.IsNil()
		if !isNilCollection || w.level == Exact {
			w.found.add(difference{at, otherType, x, y})
		}
	case x == nil, w.level == Encoded && isScalar(a.Kind()):
	default:
		w.descend((*comparison).compare, w.planIn(holder, x), at, a, b)
	}
}

// maxRecentPlans limits comparison.recent, which is searched linearly.
const maxRecentPlans = 32

// planIn returns the plan for a value of type t in an interface that has the plan holder.
func (w *comparison) planIn(holder *plan, t reflect.Type) *plan {
	for _, known := range w.recent {
		if known.holder == holder && known.typ == t {
			return known.plan
		}
	}
	p := w.checker.planOf(w.reg, w.level, t, holder.encoding)
	if len(w.recent) < maxRecentPlans {
		w.recent = append(w.recent, heldPlan{p, holder})
	}
	return p
}

func typeOf(v reflect.Value) reflect.Type {
	if !v.IsValid() {
		return nil
	}
	return v.Type()
}

// compareReferences compares two pointers, slices or maps. It returns false if they differ in
// themselves, and records the differences of their contents.
func (w *comparison) compareReferences(p *plan, at string, a, b reflect.Value) bool {
	length := 0
	if p.form != pointer {
		length = a.Len()
		if length != b.Len() {
			return false
		}
	}
	if a.IsNil() || b.IsNil() || p.form == slice && length == 0 {
		return a.IsNil() == b.IsNil() || p.form != pointer && w.level != Exact
	}
	pair := visit{uintptr(a.UnsafePointer()), uintptr(b.UnsafePointer()), length, p}
	if pair.a == pair.b {
		return true
	}
	if w.shared != nil {
		if w.shared[pair.a] {
			w.found.add(difference{at: at, problem: separated})
		}
	} else if w.spans.add(p, a) && w.level != Encoded {
		w.twins = append(w.twins, pair.b)
	}
	// The codec refuses cycles, but an adapter may convert them.
	if p.elem.traits&w.wanted == 0 && !p.keysMayChange || p.traits&mayRecur != 0 && !w.visited.add(pair) {
		return true
	}
	w.descend((*comparison).compareContents, p, at, a, b)
	return true
}

// descend calls step for the next level of nested data. It takes the arguments separately, because a
// closure would be allocated at every level.
func (w *comparison) descend(step func(*comparison, *plan, string, reflect.Value, reflect.Value), p *plan, at string, a, b reflect.Value) {
	w.depth++
	if w.depth%clone.LevelsPerStack != 0 {
		step(w, p, at, a, b)
	} else {
		clone.OnNewStack(func() { step(w, p, at, a, b) })
	}
	w.depth--
}

func (w *comparison) compareContents(p *plan, at string, a, b reflect.Value) {
	switch p.form {
	case pointer:
		w.compare(p.elem, at, a.Elem(), b.Elem())
	case slice:
		w.compareElements(p, at, a, b)
	default:
		w.compareEntries(p, at, a, b)
	}
}

func (w *comparison) compareElements(p *plan, at string, a, b reflect.Value) {
	if p.form == slice && p.elem.typ.Kind() == reflect.Uint8 {
		if !bytes.Equal(a.Bytes(), b.Bytes()) {
			w.found.add(difference{at: at, problem: otherValue})
		}
		return
	}
	w.spans.expect(p.elem, a.Len())
	for i := range a.Len() {
		w.compare(p.elem, at, a.Index(i), b.Index(i))
	}
}

// compareEntries compares two maps of equal length.
func (w *comparison) compareEntries(p *plan, at string, a, b reflect.Value) {
	// The codec has a fast path for these maps, compared to which reflection would be too slow.
	if x, ok := reflect.TypeAssert[map[string]any](a); ok {
		y, _ := reflect.TypeAssert[map[string]any](b)
		for key, value := range x { //det:ok the differences are collected in a set
			if other, found := y[key]; found {
				w.compareDynamic(p.elem, at, reflect.ValueOf(value), reflect.ValueOf(other))
			} else {
				w.found.add(difference{at: at, problem: otherKey})
			}
		}
		return
	}
	w.spans.expect(p.elem, a.Len())
	key, value := reflect.New(p.typ.Key()).Elem(), reflect.New(p.elem.typ).Elem()
	for entry := a.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		switch other := b.MapIndex(key); {
		case !other.IsValid() && key.Equal(key): // no look-up finds a NaN, in the original either
			w.found.add(difference{at: at, problem: otherKey})
		case other.IsValid() && p.elem.traits&w.wanted != 0:
			value.SetIterValue(entry)
			w.compare(p.elem, at, value, other)
		}
	}
}
