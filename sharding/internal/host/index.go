package host

import (
	"iter"

	"github.com/cespare/xxhash/v2"
)

// index finds a record or a ref by the id of its entity. It is a map whose keys are hashes of the
// ids. Hashes take less memory than the ids, and the map grows without reading them again.
type index[E entry[V], V any] struct {
	hashed map[uint64]E
	others map[string]E // the very rare entries whose hash collides with that of another
}

// entry is the element of an index for one entity. The zero entry has no value.
type entry[V any] interface {
	// of returns the value, or nil if it belongs to another entity or is gone.
	of(id string) *V
	// gone reports whether the entry is zero, or its value has been garbage collected.
	gone() bool
}

// get returns the value of an entity, or nil if there is none.
func (x *index[E, V]) get(id string) *V { return x.getHashed(id, xxhash.Sum64String(id)) }

// getHashed is like get, for a caller that already has the hash of the id.
func (x *index[E, V]) getHashed(id string, hash uint64) *V {
	if v := x.hashed[hash].of(id); v != nil || len(x.others) == 0 {
		return v
	}
	return x.others[id].of(id)
}

func (x *index[E, V]) add(id string, e E) {
	switch hash := xxhash.Sum64String(id); {
	case x.hashed[hash].gone():
		x.put(hash, e)
	case x.others == nil:
		x.others = map[string]E{id: e}
	default:
		x.others[id] = e
	}
}

func (x *index[E, V]) put(hash uint64, e E) {
	if x.hashed == nil {
		x.hashed = map[uint64]E{}
	}
	x.hashed[hash] = e
}

func (x *index[E, V]) remove(id string) {
	if hash := xxhash.Sum64String(id); x.hashed[hash].of(id) != nil {
		delete(x.hashed, hash)
	} else {
		delete(x.others, id)
	}
}

// sweep removes the entries whose values are gone. A map doesn't shrink, so the remaining entries
// move to a new one.
func (x *index[E, V]) sweep() {
	if !x.needsSweep() {
		return
	}
	var kept index[E, V]
	for hash, e := range x.hashed { //det:ok the order can't be seen
		if !e.gone() {
			kept.put(hash, e)
		}
	}
	for id, e := range x.others { //det:ok the order can't be seen
		if !e.gone() {
			kept.add(id, e)
		}
	}
	*x = kept
}

// needsSweep reports whether any value in a small sample is gone. That avoids useless
// sweeps between two garbage collections.
func (x *index[E, V]) needsSweep() bool {
	left := 16
	for _, e := range x.hashed { //det:ok it only decides when memory is freed
		left--
		if e.gone() || left == 0 {
			return e.gone()
		}
	}
	return false
}

func (x *index[E, V]) len() int { return len(x.hashed) + len(x.others) }

// all yields the entries in no particular order. Callers must sort them if the order has any effect.
func (x *index[E, V]) all() iter.Seq[E] {
	return func(yield func(E) bool) {
		for _, e := range x.hashed { //det:ok see above
			if !yield(e) {
				return
			}
		}
		for _, e := range x.others { //det:ok see above
			if !yield(e) {
				return
			}
		}
	}
}
