package deliveries

import (
	"reflect"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Finder finds the attempts in commands. It examines each type only once. The zero value is ready for
// use, and safe for concurrent use.
type Finder struct {
	paths sync.Map // maps a type to the result of pathsIn
}

// Find returns the attempt of the delivery in command whose id has the given origin and number. The
// command may embed the delivery, or hold it in a field, pointer, interface, slice or array. Find returns
// nil if the command has only a copy of the id.
func (f *Finder) Find(command any, origin journals.Origin, number uint64) *Attempt {
	s := search{finder: f, origin: origin, number: number, left: maxValues}
	return s.in(reflect.ValueOf(command))
}

// Types may be recursive, and values may have cycles or be huge, so the search is limited.
const (
	maxDepth  = 6    // nested structs within one type
	maxValues = 1000 // items and values of interfaces within one command
)

// search is one call of [Finder.Find].
type search struct {
	finder *Finder
	origin journals.Origin
	number uint64
	left   int // how many more values may be examined
}

func (s *search) in(v reflect.Value) *Attempt {
	s.left--
	if !v.IsValid() || s.left < 0 {
		return nil
	}
	paths, ok := s.finder.paths.Load(v.Type())
	if !ok {
		paths = pathsIn(v.Type(), nil)
		s.finder.paths.Store(v.Type(), paths)
	}
	for _, path := range paths.([][]int) {
		if a := s.inField(fieldAt(v, path)); a != nil {
			return a
		}
	}
	return nil
}

// inField searches the value at the end of a path.
func (s *search) inField(v reflect.Value) *Attempt {
	switch v.Kind() {
	case reflect.Interface:
		return s.in(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && s.left > 0; i++ {
			if a := s.in(v.Index(i)); a != nil {
				return a
			}
		}
	case reflect.Pointer:
		// v.Interface would panic, because the field is private. pathsIn has checked the field's type.
		a := reflect.NewAt(reflect.TypeFor[Attempt](), v.UnsafePointer()).Interface().(*Attempt)
		if a != nil && a.hasID(s.origin, s.number) {
			return a
		}
	}
	return nil
}

// pathsIn returns the field indexes that lead to each *Attempt within t, and to each interface, slice or
// array that may hold one. path leads to t itself.
func pathsIn(t reflect.Type, path []int) (paths [][]int) {
	if t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct && t != reflect.TypeFor[*Attempt]() {
		t = t.Elem()
	}
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[*Attempt]() || kind == reflect.Interface:
		return [][]int{slices.Clone(path)}
	case len(path) == maxDepth:
	case kind == reflect.Slice || kind == reflect.Array:
		if len(pathsIn(t.Elem(), append(path, 0))) > 0 {
			return [][]int{slices.Clone(path)}
		}
	case kind == reflect.Struct:
		for i := range t.NumField() {
			paths = append(paths, pathsIn(t.Field(i).Type, append(path, i))...)
		}
	}
	return paths
}

// fieldAt follows a result of pathsIn. It returns the zero Value if a pointer on the way is nil.
func fieldAt(v reflect.Value, path []int) reflect.Value {
	for _, i := range path {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			return v
		}
		v = v.Field(i)
	}
	return v
}
