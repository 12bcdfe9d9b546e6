package reading

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

const actorPackage = "github.com/troupe-go/troupe/actor"

// isShared reports whether a copy may refer to the same memory as an original of type t.
func isShared(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		return isHandle(t.Elem()) || hasLock(t.Elem()) && !guardsOnlyData(t.Elem())
	}
	return isImmutable(t)
}

// isImmutable reports whether t is a known struct type, such as time.Time, whose internal data
// callers can't modify, so that a shallow copy is enough. This doesn't extend to pointers to t: a
// clone must not share a *time.Time with the original, because an assignment through the pointer
// would change both.
func isImmutable(t reflect.Type) bool {
	packages := []string{"time", "net/netip", "reflect", "regexp", "unique", actorPackage}
	return t.Kind() == reflect.Struct && slices.Contains(packages, t.PkgPath()) && !hasExportedField(t)
}

// isHandle reports whether a copy of a variable of type t wouldn't work, as with time.Timer.
// Pointers to such variables are shared with the original.
func isHandle(t reflect.Type) bool {
	switch t.PkgPath() {
	case "time":
		return slices.Contains([]string{"Location", "Timer", "Ticker"}, t.Name())
	case "reflect":
		return isImmutable(t)
	case actorPackage:
		return isImmutable(t) && !strings.HasPrefix(t.Name(), "Ref[")
	}
	return false
}

func hasExportedField(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

func isLock(t reflect.Type) bool {
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

func hasLock(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || isLock(t) {
		return false
	}
	for i := range t.NumField() {
		if isLock(t.Field(i).Type) {
			return true
		}
	}
	return false
}

// guardsOnlyData reports whether a struct with locks can be copied safely while those locks are held.
func guardsOnlyData(t reflect.Type) bool {
	seen := map[reflect.Type]bool{}
	for i := range t.NumField() {
		if field := t.Field(i).Type; !isLock(field) && !isData(field, seen) {
			return false
		}
	}
	return true
}

// isData reports whether only plain, copyable data is reachable from type t. Functions, channels,
// unsafe pointers and interfaces other than error don't count, because they suggest a live service
// rather than a value. Locks and atomic variables are excluded too, because the data behind them
// could change during the copy. seen holds the types already visited.
func isData(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isImmutable(t) {
		return true
	}
	if t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic" {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return false
	case reflect.Interface:
		return t == reflect.TypeFor[error]()
	case reflect.Map:
		return isData(t.Key(), seen) && isData(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isData(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if !isData(t.Field(i).Type, seen) {
				return false
			}
		}
	}
	return true
}

// isAtomicPointer reports whether t is an atomic.Pointer[T]. Such a struct occupies one word, and
// names its element type in a first field of type [0]*T.
func isAtomicPointer(t reflect.Type) bool {
	if t.PkgPath() != "sync/atomic" || !strings.HasPrefix(t.Name(), "Pointer[") {
		return false
	}
	marker := t.Field(0).Type
	return marker.Kind() == reflect.Array && marker.Elem().Kind() == reflect.Pointer && marker.Elem().Size() == t.Size()
}

// maxWrapDepth limits how far isConstantError follows wrapped errors, which may form a cycle.
const maxWrapDepth = 16

// isConstantError reports whether v is a pointer to an error that a clone should share instead of
// copying. Errors are often compared by pointer, so a copy of io.EOF would no longer match io.EOF.
// An error qualifies if it has no exported fields, and refers to nothing but other errors that
// qualify. depth limits the recursion.
func isConstantError(v reflect.Value, depth int) bool {
	t := v.Type()
	if t.Kind() != reflect.Pointer || !t.Implements(reflect.TypeFor[error]()) {
		return false
	}
	return depth > 0 && !hasExportedField(t.Elem()) && isConstant(v.Elem(), depth-1)
}

// isConstant reports whether a part of an error refers to nothing that could be changed.
func isConstant(v reflect.Value, depth int) bool {
	if v.IsZero() || isShared(v.Type()) || isCallStack(v.Type()) {
		return true
	}
	switch v.Kind() {
	case reflect.Pointer:
		return isConstantError(v, depth)
	case reflect.Interface:
		return isConstant(v.Elem(), depth)
	case reflect.Map:
		return false
	case reflect.Slice, reflect.Array:
		constant := v.Kind() == reflect.Array || v.Type() == reflect.TypeFor[[]error]() && depth > 0 // as in errors.Join
		for i := 0; constant && i < v.Len(); i++ {
			constant = isConstant(v.Index(i), depth-1)
		}
		return constant
	case reflect.Struct:
		for i := range v.NumField() {
			if !isConstant(v.Field(i), depth) {
				return false
			}
		}
	}
	return true
}

// isCallStack reports whether t holds program counters, which some libraries add to every error.
func isCallStack(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uintptr
}
