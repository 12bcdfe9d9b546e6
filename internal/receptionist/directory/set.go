package directory

import (
	"math/rand/v2"
	"slices"
)

// set keeps its elements in the order of their addition. Adding, removing and picking take
// amortized constant time. The zero set is empty, and the zero T can't be an element.
type set[T comparable] struct {
	slots    []T       // elements in insertion order; removed ones leave a zero T
	index    map[T]int // position of each element in slots; nil for a small set
	size     int
	snapshot []T // cached result of [set.all]; nil after a change
}

// maxUnindexed is the number of slots up to which a linear search is cheaper than a map.
const maxUnindexed = 8

func (s *set[T]) find(e T) int {
	if s.index == nil {
		return slices.Index(s.slots, e)
	}
	if at, ok := s.index[e]; ok {
		return at
	}
	return -1
}

func (s *set[T]) has(e T) bool { return s.find(e) >= 0 }

// add inserts e, and reports whether it was absent.
func (s *set[T]) add(e T) bool {
	if s.has(e) {
		return false
	}
	s.slots, s.size, s.snapshot = append(s.slots, e), s.size+1, nil
	if s.index != nil {
		s.index[e] = len(s.slots) - 1
	} else if len(s.slots) > maxUnindexed {
		s.compact()
	}
	return true
}

// remove deletes e, and reports whether it was present.
func (s *set[T]) remove(e T) bool {
	var none T
	at := s.find(e)
	if at < 0 || e == none {
		return false
	}
	s.slots[at], s.size, s.snapshot = none, s.size-1, nil
	delete(s.index, e)
	if 2*s.size < len(s.slots) {
		s.compact()
	}
	return true
}

func (s *set[T]) compact() {
	s.slots, s.index = s.collect(), nil
	if s.size > maxUnindexed {
		s.index = make(map[T]int, s.size)
		for at, e := range s.slots {
			s.index[e] = at
		}
	}
}

func (s *set[T]) collect() []T {
	var none T
	all := make([]T, 0, s.size)
	for _, e := range s.slots {
		if e != none {
			all = append(all, e)
		}
	}
	return all
}

// all returns the elements. Nothing changes the slice afterwards, so it can be read without a lock.
func (s *set[T]) all() []T {
	if s.snapshot == nil && s.size > 0 {
		s.snapshot = s.collect()
	}
	return s.snapshot
}

// pick returns a random element of the set, which must not be empty. At least half of the slots are
// in use, so it needs few tries.
func (s *set[T]) pick(random *rand.Rand) T {
	var none T
	for {
		if e := s.slots[random.IntN(len(s.slots))]; e != none {
			return e
		}
	}
}
