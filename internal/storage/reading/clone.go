package reading

import (
	"reflect"
	"sync"
)

// Cloner makes deep copies of values, and caches its analysis of their types. The zero Cloner is
// ready for use, and is safe for concurrent use.
//
// A copy includes unexported fields. It has new pointers, slices and maps, with the same cycles as
// the original. A pointer to an element of a slice ends up pointing to a separate copy of that
// element, not into the copied slice. These parts are shared with the original, because they are
// immutable or aren't data:
//
//   - strings, functions, channels and unsafe pointers;
//   - time zones, timers, actors and their systems, and the types and values of package reflect;
//   - immutable errors, such as io.EOF, which programs compare by identity;
//   - services, such as a *sql.DB.
//
// A pointer to a struct with a mutex counts as a service in three cases: the pointer is reached
// through an unexported field; the mutex is currently held; or a function, a channel, an interface,
// another lock or an atomic variable is reachable from the struct.
type Cloner struct {
	// opaque caches, for each reflect.Type, a bool that tells whether plain assignment is enough to
	// copy its values.
	opaque sync.Map
	// locking serialises the calls of Clone that lock mutexes inside the values that they copy.
	// Without it, a call could find a mutex held by another call, conclude that the program is
	// using the struct, and share the struct instead of copying it.
	locking sync.Mutex
}

// Clone returns a deep copy of value, and the approximate size of the copy in bytes. value must not
// be modified during the call.
func (c *Cloner) Clone(value any) (copied any, bytes int) {
	if value == nil {
		return nil, 0
	}
	w := walk{Cloner: c}
	defer func() {
		if w.isLocking {
			c.locking.Unlock()
		}
	}()
	if v := reflect.ValueOf(value); v.Kind() == reflect.Pointer && !v.IsNil() && !isHandle(v.Type().Elem()) {
		copied = w.copyReferent(v).Interface() // the value itself is data, even if it looks like a service
	} else {
		copied = w.copyOf(v).Interface()
	}
	return copied, w.bytes
}

// isOpaque reports whether a plain assignment copies a value of type t, so that Clone needn't look
// inside the value.
func (c *Cloner) isOpaque(t reflect.Type) bool {
	if known, ok := c.opaque.Load(t); ok {
		return known.(bool)
	}
	opaque := isShared(t) || !isAtomicPointer(t) && t != reflect.TypeFor[sync.Map]() && c.hasOpaqueParts(t)
	c.opaque.Store(t, opaque)
	return opaque
}

func (c *Cloner) hasOpaqueParts(t reflect.Type) bool {
	switch t.Kind() {
	// Strings are visited only to count their bytes.
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.String:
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

// walk holds the state of one call of Clone.
type walk struct {
	*Cloner
	copies    map[referent]reflect.Value
	bytes     int
	isLocking bool // whether this call of Clone holds Cloner.locking
	// inUnexported is set while the walk copies a value that it reached through an unexported
	// field.
	inUnexported bool
}

// referent identifies the memory that a pointer, map or slice refers to. Each referent is copied
// only once, which preserves cycles.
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

// detach turns the shallow copy in variable v into a deep copy, by replacing everything that v
// refers to with copies.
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
		w.detachStruct(v)
	case reflect.Interface:
		if !v.IsNil() {
			v.Set(w.copyOf(v.Elem()))
		}
	default:
		if !v.IsNil() && !isConstantError(v, maxWrapDepth) {
			v.Set(w.copyReferent(v))
		}
	}
}

// fieldOf returns a field of a struct variable in a form that can be set, even if it is unexported.
func fieldOf(v reflect.Value, i int) reflect.Value {
	field := v.Field(i)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

func (w *walk) detachStruct(v reflect.Value) {
	switch t := v.Type(); {
	case t == reflect.TypeFor[sync.Map]():
		w.detachSyncMap(v)
	case isAtomicPointer(t):
		w.detach(reflect.NewAt(t.Field(0).Type.Elem(), v.Addr().UnsafePointer()).Elem())
	default:
		outer := w.inUnexported
		for i := range v.NumField() {
			// The fields of an embedded struct are promoted, even if the name of its type is
			// unexported.
			w.inUnexported = outer || !v.Field(i).CanSet() && (v.Field(i).Kind() != reflect.Struct || !t.Field(i).Anonymous)
			w.detach(fieldOf(v, i))
		}
		w.inUnexported = outer
	}
}

// detachSyncMap refills a sync.Map through its methods, because its nodes don't have their declared
// types, so reflection can't copy them.
func (w *walk) detachSyncMap(v reflect.Value) {
	m := v.Addr().Interface().(*sync.Map)
	var entries [][2]any
	for key, value := range m.Range {
		entries = append(entries, [2]any{key, value})
	}
	v.SetZero()
	w.detachElements(reflect.ValueOf(entries))
	for _, entry := range entries {
		m.Store(entry[0], entry[1])
	}
}

// tryLock tries to lock every mutex field of the struct v, which other goroutines may be using. It
// doesn't block, because the caller of Clone might hold one of the mutexes. ok reports whether all
// were locked. The caller must unlock the mutexes in held either way.
func (w *walk) tryLock(v reflect.Value) (held []sync.Locker, ok bool) {
	if !w.isLocking {
		w.locking.Lock()
		w.isLocking = true
	}
	for i := range v.NumField() {
		if field := fieldOf(v, i); isLock(field.Type()) {
			lock := field.Addr().Interface().(interface {
				sync.Locker
				TryLock() bool
			})
			if !lock.TryLock() {
				return held, false
			}
			held = append(held, lock)
		}
	}
	return held, true
}

// copyPointer returns a pointer to a deep copy of the variable that v points to, and records the
// copy under key. It returns v itself for a struct with a mutex that appears to be a shared
// service.
func (w *walk) copyPointer(v reflect.Value, key referent) reflect.Value {
	original := v.Elem()
	copied := reflect.New(original.Type()).Convert(v.Type())
	if hasLock(original.Type()) {
		// Codecs don't store unexported fields, so entity states use them to refer to shared caches
		// and catalogues. Copying such a struct would block its other users each time the state is
		// read.
		if w.inUnexported {
			return v
		}
		held, ok := w.tryLock(original)
		for _, lock := range held {
			defer lock.Unlock()
		}
		if !ok {
			return v // someone else uses the struct, so it isn't a part of this value
		}
		for i := range original.NumField() {
			if field := fieldOf(original, i); !isLock(field.Type()) { // leave the copy's mutexes unlocked
				fieldOf(copied.Elem(), i).Set(field)
			}
		}
	} else {
		copied.Elem().Set(original)
	}
	w.copies[key] = copied
	w.bytes += int(original.Type().Size())
	w.noteFields(original, copied.Elem())
	w.detach(copied.Elem())
	return copied
}

func (w *walk) detachElements(v reflect.Value) {
	if w.isOpaque(v.Type().Elem()) {
		return
	}
	for i := range v.Len() {
		w.detach(v.Index(i))
	}
}

// noteFields records the nested struct fields of original as already copied, so that pointers to
// them are redirected to the corresponding fields of copied. For example, the elements of a linked
// list point to a sentinel inside the list's own struct.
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

// copyReferent returns a deep copy of the pointer, map or slice v. If this walk has already copied
// the same memory, it returns that copy.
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
		return w.copyPointer(v, key)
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
