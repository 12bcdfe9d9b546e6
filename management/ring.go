package management

import (
	"cmp"
	"slices"
)

// ring is a ring buffer of the latest max values, or of maxRing values if max is 0. It isn't safe
// for concurrent use.
type ring[T any] struct {
	max  int
	all  []T
	next int // index to overwrite next, once the ring is full
}

const maxRing = 1000

func (r *ring[T]) add(v T) {
	most := cmp.Or(r.max, maxRing)
	if len(r.all) < most {
		r.all = append(r.all, v)
		return
	}
	r.all[r.next] = v
	r.next = (r.next + 1) % most
}

// latest returns up to limit values, newest first.
func (r *ring[T]) latest(limit int) []T {
	all := append([]T{}, r.all[r.next:]...) // never nil, so that JSON shows [] instead of null
	all = append(all, r.all[:r.next]...)
	slices.Reverse(all)
	return all[:min(limit, len(all))]
}
