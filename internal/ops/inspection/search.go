package inspection

import (
	"cmp"
	"reflect"
)

// position is a type at a place in a value. encoding/json calls a marshaler with a pointer receiver only
// if the value is addressable, which those in maps and interfaces aren't.
type position struct {
	typ         reflect.Type
	addressable bool
}

func (p position) encodesItself() bool {
	return p.typ.Kind() != reflect.Interface && (hasMarshaler(p.typ) || p.addressable && EncodesItself(p.typ))
}

// parts returns the positions of the values that the JSON of p contains directly.
func (p position) parts() (all []position) {
	switch t := p.typ; t.Kind() {
	case reflect.Pointer, reflect.Slice:
		return []position{{t.Elem(), true}}
	case reflect.Array:
		return []position{{t.Elem(), p.addressable}}
	case reflect.Map:
		return []position{{t.Key(), false}, {t.Elem(), false}}
	case reflect.Struct:
		for _, f := range LayoutOf(t).Fields {
			all = append(all, position{f.Type, p.addressable})
		}
	}
	return all
}

// findType returns the first type in the JSON of t that matches, or nil. t may be nil.
func findType(t reflect.Type, matches func(position) bool) reflect.Type {
	seen := map[position]bool{}
	for todo := []position{{t, true}}; t != nil && len(todo) > 0; todo = todo[1:] {
		switch p := todo[0]; {
		case seen[p]:
		case matches(p):
			return p.typ
		case !p.encodesItself():
			seen[p], todo = true, append(todo, p.parts()...)
		}
	}
	return nil
}

// InType returns a type with an Inspect method that appears in the JSON of t, or nil.
func InType(t reflect.Type) reflect.Type {
	return findType(t, func(p position) bool { return HasMethod(p.typ) && !p.encodesItself() })
}

// Hides reports whether t or a type in its JSON has an Inspect method, even one that encodes itself.
func Hides(t reflect.Type) bool {
	return findType(t, func(p position) bool { return HasMethod(p.typ) }) != nil
}

// HasInterface reports whether the JSON of t has the values of interfaces, which [InType] can't see.
func HasInterface(t reflect.Type) bool {
	return findType(t, func(p position) bool { return p.typ.Kind() == reflect.Interface }) != nil
}

// InValue returns the type of a value with an Inspect method that appears in the JSON of v, or nil.
// Like [InType], it assumes that v is encoded through a pointer.
func InValue(v any) reflect.Type {
	if v == nil {
		return nil
	}
	var s valueSearch
	return s.find(Addressable(reflect.ValueOf(v)))
}

// InParts is like [InValue] for a value to which its own Inspect method has already been applied. It
// also finds the parts that have both an Inspect method and a marshaler.
func InParts(v any) reflect.Type {
	whole := reflect.Indirect(reflect.ValueOf(v))
	if !whole.IsValid() || EncodesItself(whole.Type()) {
		return nil
	}
	s := valueSearch{beforeMarshalers: true}
	return s.findInParts(Addressable(whole))
}

// valueSearch is one search in a value.
type valueSearch struct {
	beforeMarshalers bool // a type's Inspect method counts even if that type encodes itself
	// visited has the pointers, maps and slices that were searched, so that cycles end.
	visited map[reference]bool
	types   map[position]typeFacts
}

type reference struct {
	typ    reflect.Type
	at     uintptr
	length int
}

// typeFacts caches what is slow to look up for each element of a long list.
type typeFacts struct {
	hasMethod, encodesItself bool
	fields                   []Field
}

func (s *valueSearch) factsOf(v reflect.Value) typeFacts {
	p := position{v.Type(), v.CanAddr()}
	facts, ok := s.types[p]
	if ok {
		return facts
	}
	facts = typeFacts{hasMethod: v.Kind() != reflect.Interface && HasMethod(p.typ), encodesItself: p.encodesItself()}
	if v.Kind() == reflect.Struct {
		facts.fields = LayoutOf(p.typ).Fields
	}
	if s.types == nil {
		s.types = map[position]typeFacts{}
	}
	s.types[p] = facts
	return facts
}

func (s *valueSearch) find(v reflect.Value) reflect.Type {
	if IsNil(v) {
		return nil
	}
	switch facts := s.factsOf(v); {
	case facts.hasMethod && (s.beforeMarshalers || !facts.encodesItself):
		return v.Type()
	case facts.encodesItself:
		return nil
	}
	return s.findInParts(v)
}

func (s *valueSearch) findInParts(v reflect.Value) (found reflect.Type) {
	if !s.enter(v) {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return s.find(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && found == nil; i++ {
			found = s.find(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); found == nil && entry.Next(); {
			found = cmp.Or(s.find(entry.Key()), s.find(entry.Value()))
		}
	case reflect.Struct:
		for _, f := range s.factsOf(v).fields {
			if part, err := v.FieldByIndexErr(f.Index); found == nil && err == nil && !f.Omits(part) { // an embedded pointer may be nil
				found = s.find(part)
			}
		}
	}
	return found
}

// enter reports whether v still has to be searched.
func (s *valueSearch) enter(v reflect.Value) bool {
	if IsNil(v) {
		return false
	}
	if k := v.Kind(); k != reflect.Pointer && k != reflect.Map && k != reflect.Slice {
		return true
	}
	ref := reference{typ: v.Type(), at: v.Pointer()}
	if v.Kind() == reflect.Slice {
		ref.length = v.Len()
	}
	if s.visited == nil {
		s.visited = map[reference]bool{}
	}
	isNew := !s.visited[ref]
	s.visited[ref] = true
	return isNew
}
