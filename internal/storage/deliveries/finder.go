package deliveries

import (
	"reflect"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Finder finds the attempts in commands. It examines each type of command only once. The zero value is
// ready for use, and safe for concurrent use.
type Finder struct {
	paths sync.Map // maps the type of a command to the result of pathsIn
}

// Find returns the attempt of the delivery in command whose id has the given origin and number. The
// command may embed the delivery or hold it in a field, by value or by pointer. Find returns nil if the
// command has only a copy of the id.
func (f *Finder) Find(command any, origin journals.Origin, number uint64) *Attempt {
	value := reflect.ValueOf(command)
	paths, ok := f.paths.Load(value.Type())
	if !ok {
		paths = pathsIn(value.Type(), nil)
		f.paths.Store(value.Type(), paths)
	}
	for _, path := range paths.([][]int) {
		if a := attemptAt(value, path); a != nil && a.hasID(origin, number) {
			return a
		}
	}
	return nil
}

// maxDepth limits the search in nested structs, whose types may be recursive.
const maxDepth = 6

// pathsIn returns the field indexes that lead to each *Attempt within t. path leads to t itself.
func pathsIn(t reflect.Type, path []int) (paths [][]int) {
	if t == reflect.TypeFor[*Attempt]() {
		return [][]int{slices.Clone(path)}
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || len(path) == maxDepth {
		return nil
	}
	for i := range t.NumField() {
		paths = append(paths, pathsIn(t.Field(i).Type, append(path, i))...)
	}
	return paths
}

// attemptAt follows a result of pathsIn. It returns nil if a pointer on the way is nil.
func attemptAt(v reflect.Value, path []int) *Attempt {
	for _, i := range path {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			return nil
		}
		v = v.Field(i)
	}
	// v.Interface would panic, because the field is private. pathsIn has checked the field's type.
	return reflect.NewAt(reflect.TypeFor[Attempt](), v.UnsafePointer()).Interface().(*Attempt)
}
