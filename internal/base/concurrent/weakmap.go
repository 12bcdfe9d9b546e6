package concurrent

import (
	"runtime"
	"sync"
	"weak"
)

// WeakMap maps keys to weak pointers, so it doesn't prevent its values from being garbage
// collected. The zero WeakMap is empty and ready for use. It is safe for concurrent use, and must
// not be copied.
type WeakMap[K comparable, V any] struct {
	mu  sync.RWMutex
	all map[K]weak.Pointer[V]
	// self is a weak pointer to this WeakMap, for use by cleanups. It is created once, at the first
	// insertion, because weak.Make is slow.
	self weak.Pointer[WeakMap[K, V]]
}

// Get returns the value of a key, or nil if there is none.
func (m *WeakMap[K, V]) Get(key K) *V {
	m.mu.RLock()
	v := m.all[key].Value()
	m.mu.RUnlock()
	return v
}

// GetOrMake returns the value of a key. If there is none, it calls create and keeps the
// result. The key must not refer to the value, and create must not use the map.
func (m *WeakMap[K, V]) GetOrMake(key K, create func() *V) *V {
	if v := m.Get(key); v != nil {
		return v
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if v := m.all[key].Value(); v != nil {
		return v
	}
	v := create()
	if m.all == nil {
		m.all, m.self = map[K]weak.Pointer[V]{}, weak.Make(m)
	}
	m.all[key] = weak.Make(v)
	// The argument of a cleanup stays alive as long as the value. A value usually belongs
	// to the owner of the map, so a strong pointer to the map would keep both alive.
	runtime.AddCleanup(v, forget[K, V], forgotten[K, V]{m.self, key})
	return v
}

// Len returns the number of keys. It may include keys whose values were garbage collected a moment
// ago.
func (m *WeakMap[K, V]) Len() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.all)
}

// forgotten is the argument of the cleanup that deletes a key after its value has been garbage
// collected.
type forgotten[K comparable, V any] struct {
	in  weak.Pointer[WeakMap[K, V]]
	key K
}

func forget[K comparable, V any](f forgotten[K, V]) {
	m := f.in.Value()
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all[f.key].Value() == nil { // the key may have been given a new value meanwhile
		delete(m.all, f.key)
	}
}
