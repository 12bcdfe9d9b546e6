package fidelity

import (
	"reflect"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fields"
)

// MayChange reports whether state has a part that its encoding may change: a value in an interface,
// shared memory, a map whose keys aren't plain, or data in an omitted field. Otherwise the codec
// guarantees that the state decodes to an equal one.
//
// The codec must just have encoded the state, which proves that it has no cycles.
func (c *Checker) MayChange(reg *codec.Registry, state any) bool {
	v := reflect.ValueOf(state)
	p := c.planOf(reg, Encoded, v.Type(), fields.Encoding{})
	s := scan{wanted: p.wanted()}
	if p.traits&s.wanted != 0 && s.finds(p, v) {
		return true
	}
	for range s.spans.overlaps() {
		return true
	}
	return false
}

// scan holds the state of one call of [Checker.MayChange].
type scan struct {
	wanted traits
	spans  spans
}

// finds reports whether v has a part that may change. It only records the memory that may be shared.
func (s *scan) finds(p *plan, v reflect.Value) bool {
	switch p.form {
	case omitted:
		return !isBlank(v, false)
	case optional:
		if p.omits(v) {
			return !isBlank(v, true)
		}
		return p.elem.traits&s.wanted != 0 && s.finds(p.elem, v)
	case dynamic, opaque:
		return !v.IsNil()
	case structure:
		for i := range p.fields {
			if f := &p.fields[i]; f.traits&s.wanted != 0 && s.finds(f.plan, v.Field(f.index)) {
				return true
			}
		}
		return false
	case array:
		return s.findsInElements(p, v)
	}
	if v.IsNil() || p.form == slice && v.Len() == 0 {
		return false
	}
	s.spans.add(p, v)
	switch {
	case p.keysMayChange:
		return v.Len() > 0
	case p.elem.traits&s.wanted == 0:
		return false
	case p.form == pointer:
		return s.finds(p.elem, v.Elem())
	case p.form == mapping:
		return s.findsInEntries(p, v)
	}
	return s.findsInElements(p, v)
}

func (s *scan) findsInElements(p *plan, v reflect.Value) bool {
	s.spans.expect(p.elem, v.Len())
	for i := range v.Len() {
		if s.finds(p.elem, v.Index(i)) {
			return true
		}
	}
	return false
}

func (s *scan) findsInEntries(p *plan, v reflect.Value) bool {
	s.spans.expect(p.elem, v.Len())
	value := reflect.New(p.elem.typ).Elem() // reused, because MapIter.Value allocates
	for entry := v.MapRange(); entry.Next(); {
		value.SetIterValue(entry)
		if s.finds(p.elem, value) {
			return true
		}
	}
	return false
}

// isBlank reports whether v has no data: whether it is zero, apart from slices that are empty but not nil.
// An empty map counts only with orEmptyMap, because a program can add to it, but not to a nil map.
func isBlank(v reflect.Value, orEmptyMap bool) bool {
	switch v.Kind() {
	case reflect.Map:
		return v.IsNil() || orEmptyMap && v.Len() == 0
	case reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		for i := range v.NumField() {
			if !isBlank(v.Field(i), orEmptyMap) {
				return false
			}
		}
		return true
	}
	return v.IsZero()
}
