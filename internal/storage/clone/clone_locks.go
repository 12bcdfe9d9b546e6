package clone

import (
	"reflect"
	"sync"
)

// locking serialises the calls of Clone that lock mutexes inside the values that they copy. Without
// it, a call could find a mutex held by another call, conclude that the program is using the data,
// and share the data instead of copying it. It covers the whole process, because the states of
// different entity types and nodes may point to the same mutex.
var locking sync.Mutex

// heldLocks holds the mutexes that one call of Clone has found in its value.
//
// A state may refer to data that other goroutines modify, such as a cache. Go ends the process if a
// map is read during a write, so Clone locks the mutexes that are stored with the data before it
// copies that data. It never waits for a mutex, because its caller might hold it. A mutex that is
// already locked shows that the data doesn't belong to the state alone, so the copy shares the data.
//
// These rules are frozen: don't extend them to further ways of locking. Reflection can only guess
// which data a mutex guards, and can never see a package-level mutex. Teach this rule instead: keep
// objects that other goroutines modify in the behaviour, not in the state.
type heldLocks struct {
	cloner *Cloner
	// acquired records whether each mutex could be locked. Several parts of a value may lead to one
	// mutex, and all of them must get the same answer.
	acquired map[sync.Locker]bool
}

// try locks the mutex in the variable v until [heldLocks.release], and reports whether that was
// possible. It takes only the read lock of a sync.RWMutex, which the program's readers can share.
func (h *heldLocks) try(v reflect.Value) bool {
	if h.acquired == nil {
		locking.Lock()
		h.acquired = map[sync.Locker]bool{}
	}
	var m sync.Locker
	var tryLock func() bool
	switch target := v.Addr().Interface().(type) {
	case *sync.RWMutex:
		m, tryLock = target.RLocker(), target.TryRLock
	case *sync.Mutex:
		m, tryLock = target, target.TryLock
	}
	if _, known := h.acquired[m]; !known {
		h.acquired[m] = tryLock()
	}
	return h.acquired[m]
}

func (h *heldLocks) release() {
	for m, acquired := range h.acquired { //det:ok all are unlocked
		if acquired {
			m.Unlock()
		}
	}
	if h.acquired != nil {
		locking.Unlock()
	}
}

// tryWithin tries to lock the mutexes that are part of the variable v, at any depth of structs and
// arrays, and reports whether it has locked them all.
func (h *heldLocks) tryWithin(v reflect.Value) bool {
	switch {
	case !h.cloner.hasMutexes(v.Type()):
	case IsLock(v.Type()):
		return h.try(v)
	case v.Kind() == reflect.Array:
		return h.tryElements(v)
	case v.Kind() == reflect.Struct:
		// These mutexes are needed before v is read. If one is in use, only the struct that points to
		// it is shared, which walk.detachStruct arranges.
		h.tryPointedTo(v)
		for i := range v.NumField() {
			if !h.tryWithin(FieldOf(v, i)) {
				return false
			}
		}
	}
	return true
}

// tryElements is like [heldLocks.tryWithin], for all elements of a slice or an array.
func (h *heldLocks) tryElements(v reflect.Value) bool {
	if !h.cloner.hasMutexes(v.Type().Elem()) {
		return true
	}
	for i := range v.Len() {
		if !h.tryWithin(v.Index(i)) {
			return false
		}
	}
	return true
}

// tryPointedTo tries to lock the mutexes outside the variable v to which its fields lead, and reports
// whether it has locked them all. Only a struct has such mutexes.
func (h *heldLocks) tryPointedTo(v reflect.Value) bool {
	return v.Kind() != reflect.Struct || h.tryGuards(v, false)
}

// tryGuards tries to lock the mutexes to which v leads through embedded structs and guards; see
// [isGuard]. outside specifies whether a pointer or a slice has led to v. A mutex that isn't outside is
// left to [heldLocks.tryWithin].
func (h *heldLocks) tryGuards(v reflect.Value, outside bool) bool {
	switch t := v.Type(); {
	case IsLock(t):
		return !outside || h.try(v)
	case !h.cloner.hasMutexes(t):
	case t.Kind() == reflect.Interface:
		target := v.Elem()
		return target.Kind() != reflect.Pointer || !IsLock(target.Type().Elem()) || h.tryGuards(target, true)
	case t.Kind() == reflect.Pointer:
		return v.IsNil() || h.tryGuards(v.Elem(), true)
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			field := t.Field(i)
			if (field.Anonymous || isGuard(field.Type, maxGuardDepth)) && !h.tryGuards(FieldOf(v, i), outside) {
				return false
			}
		}
	default:
		for i := range v.Len() {
			if !h.tryGuards(v.Index(i), outside || t.Kind() == reflect.Slice) {
				return false
			}
		}
	}
	return true
}

// maxGuardDepth ends the recursion of [isGuard] in a type that contains itself.
const maxGuardDepth = 4

// isGuard reports whether t leads to mutexes and to no other data, as *sync.Mutex and []sync.Mutex
// do. A field of such a type must be there to protect the fields next to it.
func isGuard(t reflect.Type, depth int) bool {
	switch kind := t.Kind(); {
	case IsLock(t) || t == reflect.TypeFor[sync.Locker]() || t == reflect.TypeFor[sync.Cond]():
		return true
	case depth == 0:
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array:
		return isGuard(t.Elem(), depth-1)
	case kind == reflect.Struct:
		return t.NumField() == 1 && isGuard(t.Field(0).Type, depth-1)
	}
	return false
}

// hasMutexes reports whether a variable of type t contains a mutex or a guard. The private
// mutexes of types such as sync.Map don't count, because they guard none of the program's data.
func (c *Cloner) hasMutexes(t reflect.Type) bool {
	if known, ok := c.withMutexes.Load(t); ok {
		return known.(bool)
	}
	found := isGuard(t, maxGuardDepth) || t.Kind() == reflect.Array && c.hasMutexes(t.Elem())
	if t.Kind() == reflect.Struct && t.PkgPath() != "sync" && !IsImmutable(t) {
		for i := range t.NumField() {
			found = found || c.hasMutexes(t.Field(i).Type)
		}
	}
	c.withMutexes.Store(t, found)
	return found
}

// setWithoutMutexes makes the zero variable copied a shallow copy of original. It leaves out the
// mutexes, which this call of Clone has locked, so that those of the copy are unlocked.
func (c *Cloner) setWithoutMutexes(copied, original reflect.Value) {
	switch t := original.Type(); {
	case IsLock(t):
	case t.Kind() == reflect.Array:
		c.setElementsWithoutMutexes(copied, original)
	case t.Kind() == reflect.Struct && c.hasMutexes(t):
		for i := range t.NumField() {
			c.setWithoutMutexes(FieldOf(copied, i), FieldOf(original, i))
		}
	default:
		copied.Set(original)
	}
}

// setElementsWithoutMutexes is like [Cloner.setWithoutMutexes], for all elements of a slice or an
// array.
func (c *Cloner) setElementsWithoutMutexes(copied, original reflect.Value) {
	if !c.hasMutexes(original.Type().Elem()) {
		reflect.Copy(copied, original)
		return
	}
	for i := range original.Len() {
		c.setWithoutMutexes(copied.Index(i), original.Index(i))
	}
}
