package clone

import (
	"reflect"
	"slices"
	"sync"
)

// Cloner copies values, and remembers what it has learnt about their types. The zero Cloner is ready, and is safe for concurrent use.
type Cloner struct {
	opaque sync.Map // of bool, by reflect.Type
}

// Clone returns a deep copy of value, and about how many bytes the copy refers to. Nothing may change value meanwhile.
func (c *Cloner) Clone(value any) (copied any, bytes int) {
	if value == nil {
		return nil, 0
	}
	w := walk{Cloner: c}
	copied = w.copyOf(reflect.ValueOf(value)).Interface()
	return copied, w.bytes
}

// isOpaque reports whether an assignment is all that a copy of type t needs.
func (c *Cloner) isOpaque(t reflect.Type) bool {
	if known, ok := c.opaque.Load(t); ok {
		return known.(bool)
	}
	opaque := isShared(t) || c.hasOpaqueParts(t)
	c.opaque.Store(t, opaque)
	return opaque
}

func (c *Cloner) hasOpaqueParts(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.String: // a string is only measured
		return false
	case reflect.Array:
		return c.isOpaque(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if !c.isOpaque(t.Field(i).Type) {
				return false
			}
		}
	}
	return true
}

func isShared(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		return t.Implements(reflect.TypeFor[error]()) || hasLock(t.Elem()) || t.Elem().Kind() == reflect.Struct && isImmutable(t.Elem())
	}
	return isImmutable(t)
}

func isImmutable(t reflect.Type) bool {
	return slices.Contains([]string{"time", "net/netip", "reflect", "regexp", "unique", "github.com/troupe-go/troupe/actor"}, t.PkgPath())
}

func hasLock(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for i := range t.NumField() {
		if field := t.Field(i).Type; field == reflect.TypeFor[sync.Mutex]() || field == reflect.TypeFor[sync.RWMutex]() {
			return true
		}
	}
	return false
}

// walk is one call of Clone.
type walk struct {
	*Cloner
	copies map[referent]reflect.Value
	bytes  int
}

// referent identifies what a pointer, a map or a slice refers to.
type referent struct {
	address uintptr
	length  int
	of      reflect.Type
}

// copyOf returns a deep copy of v in a new variable.
func (w *walk) copyOf(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	w.bytes += int(v.Type().Size())
	w.detach(copied)
	return copied
}

// detach replaces all that the variable v refers to by copies.
func (w *walk) detach(v reflect.Value) {
	if w.isOpaque(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.String:
		w.bytes += v.Len()
	case reflect.Array:
		w.detachElements(v)
	case reflect.Struct:
		for i := range v.NumField() {
			field := v.Field(i)
			w.detach(reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()) // settable, even if unexported
		}
	case reflect.Interface:
		if !v.IsNil() {
			v.Set(w.copyOf(v.Elem()))
		}
	default:
		if !v.IsNil() {
			v.Set(w.copyReferent(v))
		}
	}
}

func (w *walk) detachElements(v reflect.Value) {
	if w.isOpaque(v.Type().Elem()) {
		return
	}
	for i := range v.Len() {
		w.detach(v.Index(i))
	}
}

// noteFields makes pointers to the structs within original lead into copied, as the sentinel of a linked list needs.
func (w *walk) noteFields(original, copied reflect.Value) {
	if original.Kind() != reflect.Struct {
		return
	}
	for i := range original.NumField() {
		if field := copied.Field(i); field.Kind() == reflect.Struct && !w.isOpaque(field.Type()) {
			pointer := reflect.NewAt(field.Type(), field.Addr().UnsafePointer())
			w.copies[referent{address: original.Field(i).Addr().Pointer(), of: pointer.Type()}] = pointer
			w.noteFields(original.Field(i), field)
		}
	}
}

// copyReferent returns a pointer, a map or a slice like v, which refers to a copy.
func (w *walk) copyReferent(v reflect.Value) reflect.Value {
	t := v.Type()
	key := referent{address: v.Pointer(), of: t}
	if t.Kind() == reflect.Slice {
		key.length = v.Len()
	}
	if copied, ok := w.copies[key]; ok {
		return copied
	}
	if w.copies == nil {
		w.copies = map[referent]reflect.Value{}
	}
	switch t.Kind() {
	case reflect.Pointer:
		copied := reflect.New(t.Elem()).Convert(t)
		w.copies[key] = copied
		w.bytes += int(t.Elem().Size())
		copied.Elem().Set(v.Elem())
		w.noteFields(v.Elem(), copied.Elem())
		w.detach(copied.Elem())
	case reflect.Slice:
		copied := reflect.MakeSlice(t, v.Len(), v.Len())
		w.copies[key] = copied
		w.bytes += v.Len() * int(t.Elem().Size())
		reflect.Copy(copied, v)
		w.detachElements(copied)
	default:
		copied := reflect.MakeMapWithSize(t, v.Len())
		w.copies[key] = copied
		for entry := v.MapRange(); entry.Next(); {
			copied.SetMapIndex(w.copyOf(entry.Key()), w.copyOf(entry.Value()))
		}
	}
	return w.copies[key]
}
