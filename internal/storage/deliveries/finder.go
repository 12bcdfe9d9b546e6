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

// Find returns the attempt of the delivery in command whose id has the given origin and number, or nil if
// the command has only a copy of that id. It also reports whether the command holds several deliveries. It
// may embed them, or hold them in fields, pointers, interfaces, slices or arrays.
func (f *Finder) Find(command any, origin journals.Origin, number uint64) (_ *Attempt, holdsSeveral bool) {
	s := search{finder: f, left: maxValues}
	s.in(reflect.ValueOf(command))
	if s.found == nil || !s.found.hasID(origin, number) {
		return nil, s.several
	}
	return s.found, s.several
}

// Types may be recursive, and values may have cycles or be huge, so the search is limited.
const (
	maxDepth  = 6    // nested structs within one type
	maxValues = 1000 // items and values of interfaces within one command
)

// search is one call of [Finder.Find].
type search struct {
	finder  *Finder
	left    int      // how many more values may be examined
	found   *Attempt // the first one
	several bool     // whether another one belongs to another message
}

func (s *search) in(v reflect.Value) {
	s.left--
	if !v.IsValid() || s.left < 0 {
		return
	}
	paths, ok := s.finder.paths.Load(v.Type())
	if !ok {
		paths = pathsIn(v.Type(), nil)
		s.finder.paths.Store(v.Type(), paths)
	}
	for _, path := range paths.([][]int) {
		s.inField(fieldAt(v, path))
	}
}

// inField searches the value at the end of a path.
func (s *search) inField(v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		s.in(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && s.left > 0; i++ {
			s.in(v.Index(i))
		}
	case reflect.Pointer:
		// v.Interface would panic, because the field is private. pathsIn has checked the field's type.
		switch a := reflect.NewAt(reflect.TypeFor[Attempt](), v.UnsafePointer()).Interface().(*Attempt); {
		case a == nil:
		case s.found == nil:
			s.found = a
		case a.id != s.found.id || a.stream.producer != s.found.stream.producer:
			s.several = true
		}
	}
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
