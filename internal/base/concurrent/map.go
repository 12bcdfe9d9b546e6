package concurrent

import "sync"

// Map behaves like a sync.Map, but packages that refer to it needn't compile sync.Map's generic
// implementation.
type Map struct{ lazy Lazy }

// syncMap returns the underlying map. It isn't a method, because a method's signature would make
// sync.Map reachable from Map, and so increase compile times.
func syncMap(m *Map) *sync.Map { return Get[sync.Map](&m.lazy) }

// Load is like [sync.Map.Load].
func (m *Map) Load(key any) (value any, ok bool) { return syncMap(m).Load(key) }

// Store is like [sync.Map.Store].
func (m *Map) Store(key, value any) { syncMap(m).Store(key, value) }

// LoadOrStore is like [sync.Map.LoadOrStore].
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return syncMap(m).LoadOrStore(key, value)
}

// Swap is like [sync.Map.Swap].
func (m *Map) Swap(key, value any) (previous any, loaded bool) { return syncMap(m).Swap(key, value) }

// LoadAndDelete is like [sync.Map.LoadAndDelete].
func (m *Map) LoadAndDelete(key any) (value any, loaded bool) { return syncMap(m).LoadAndDelete(key) }

// Delete is like [sync.Map.Delete].
func (m *Map) Delete(key any) { syncMap(m).Delete(key) }

// Range is like [sync.Map.Range].
func (m *Map) Range(yield func(key, value any) bool) {
	syncMap(m).Range(yield) //det:ok the rule applies to the callers
}
