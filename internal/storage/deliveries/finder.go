package deliveries

import (
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Finder finds the attempts in commands. It examines each type only once. The zero value is ready for
// use, and safe for concurrent use.
type Finder struct {
	paths [places]concurrent.Map // maps a type to the result of pathsIn
}

// Find returns the attempt of the delivery in command whose id has the given origin and number, or nil if
// the command has only a copy of that id. It also reports whether the command holds several deliveries. It
// may embed them, or hold them in fields, pointers, interfaces, slices or arrays, but not in an interface
// behind a pointer; see [place].
func (f *Finder) Find(command any, origin journals.Origin, number uint64) (_ *Attempt, holdsSeveral bool) {
	s := search{finder: f, left: maxValues}
	s.in(reflect.ValueOf(command), whole)
	if s.found == nil || !s.found.hasID(origin, number) {
		return nil, s.several
	}
	return s.found, s.several
}

// First returns the first attempt that message contains, or nil.
func (f *Finder) First(message any) *Attempt {
	s := search{finder: f, left: maxValues}
	s.in(reflect.ValueOf(message), whole)
	return s.found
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

func (s *search) in(v reflect.Value, at place) {
	s.left--
	if !v.IsValid() || s.left < 0 {
		return
	}
	known := &s.finder.paths[at]
	paths, ok := known.Load(v.Type())
	if !ok {
		paths = pathsIn(v.Type(), nil, at)
		known.Store(v.Type(), paths)
	}
	for _, p := range paths.([]path) {
		s.inField(fieldAt(v, p.fields), p.at)
	}
}

// inField searches the value at the end of a path.
func (s *search) inField(v reflect.Value, at place) {
	switch v.Kind() {
	case reflect.Interface:
		s.in(v.Elem(), at)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && s.left > 0; i++ {
			s.in(v.Index(i), at)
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

// place is where a value lies in a message.
type place uint8

const (
	whole place = iota // it is the message, which may be a pointer
	own                // it is a part of the message
	// shared is a place behind a pointer in the message. Such a pointer, as in a PID or a context, may lead to
	// memory that other goroutines change. So the search goes on only where the types promise an attempt.
	shared
	places
)

// path leads to a field.
type path struct {
	fields []int
	at     place
}

// pathsIn returns the paths to each *Attempt within t, and to each interface, slice or array that may hold
// one. fields lead to t itself.
func pathsIn(t reflect.Type, fields []int, at place) (paths []path) {
	if t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct && t != reflect.TypeFor[*Attempt]() {
		t = t.Elem()
		if at != whole {
			at = shared
		}
	}
	at = max(at, own)
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[*Attempt]() || kind == reflect.Interface && at == own:
		return []path{{slices.Clone(fields), at}}
	case len(fields) == maxDepth:
	case kind == reflect.Slice || kind == reflect.Array:
		if len(pathsIn(t.Elem(), append(fields, 0), at)) > 0 {
			return []path{{slices.Clone(fields), at}}
		}
	case kind == reflect.Struct:
		for i := range t.NumField() {
			paths = append(paths, pathsIn(t.Field(i).Type, append(fields, i), at)...)
		}
	}
	return paths
}

// fieldAt follows the fields of a path. It returns the zero Value if a pointer on the way is nil.
func fieldAt(v reflect.Value, fields []int) reflect.Value {
	for _, i := range fields {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			return v
		}
		v = v.Field(i)
	}
	return v
}
