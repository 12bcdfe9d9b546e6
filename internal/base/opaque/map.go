package opaque

import "sync"

// Map is a sync.Map whose generic implementation is hidden.
type Map struct{ lazy Lazy }

// syncMap is no method, because the signature would expose the type.
func syncMap(m *Map) *sync.Map { return Get[sync.Map](&m.lazy) }

// Load is [sync.Map.Load].
func (m *Map) Load(key any) (value any, ok bool) { return syncMap(m).Load(key) }

// Store is [sync.Map.Store].
func (m *Map) Store(key, value any) { syncMap(m).Store(key, value) }

// LoadOrStore is [sync.Map.LoadOrStore].
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return syncMap(m).LoadOrStore(key, value)
}

// Swap is [sync.Map.Swap].
func (m *Map) Swap(key, value any) (previous any, loaded bool) { return syncMap(m).Swap(key, value) }

// LoadAndDelete is [sync.Map.LoadAndDelete].
func (m *Map) LoadAndDelete(key any) (value any, loaded bool) { return syncMap(m).LoadAndDelete(key) }

// Delete is [sync.Map.Delete].
func (m *Map) Delete(key any) { syncMap(m).Delete(key) }

// Range is [sync.Map.Range].
func (m *Map) Range(yield func(key, value any) bool) {
	syncMap(m).Range(yield) //det:ok the rule applies to the callers
}
