package clone

import (
	"maps"
	"reflect"
)

// minPlainEntries is the length from which a map may be copied with maps.Clone. That function also
// copies the unused capacity, which can be huge in a map that was once large and is now almost empty.
const minPlainEntries = 1000

// copyMap makes a deep copy of the map v, and records it under at.
func (w *walk) copyMap(v reflect.Value, at referent) {
	t := v.Type()
	w.bytes += v.Len() * int(t.Key().Size()+t.Elem().Size())
	if v.Len() >= minPlainEntries {
		if copied := w.copyPlainMap(v.Convert(reflect.MapOf(t.Key(), t.Elem())).Interface()); copied != nil {
			w.copies[at] = reflect.ValueOf(copied).Convert(t)
			return
		}
	}
	copied := reflect.MakeMapWithSize(t, v.Len())
	w.copies[at] = copied
	key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
	for entry := v.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		value.SetIterValue(entry)
		w.detach(key)
		w.detach(value)
		copied.SetMapIndex(key, value)
	}
}

// copyPlainMap copies the most common kinds of maps whose entries need no deep copy. That is over ten
// times as fast as with reflection, because no key is hashed again. It returns nil for other maps.
func (w *walk) copyPlainMap(m any) any {
	switch m := m.(type) {
	case map[string]string:
		for _, value := range m { //det:ok the order doesn't affect a sum
			w.bytes += len(value)
		}
		return copyWithTextKeys(w, m)
	case map[string]int:
		return copyWithTextKeys(w, m)
	case map[string]int64:
		return copyWithTextKeys(w, m)
	case map[string]float64:
		return copyWithTextKeys(w, m)
	case map[string]bool:
		return copyWithTextKeys(w, m)
	case map[string]struct{}:
		return copyWithTextKeys(w, m)
	}
	return nil
}

func copyWithTextKeys[V any](w *walk, m map[string]V) map[string]V {
	for key := range m { //det:ok the order doesn't affect a sum
		w.bytes += len(key)
	}
	return maps.Clone(m)
}
