package management

import (
	"cmp"
	"slices"
)

// ring keeps the latest values: at most max of them, or maxRing if that is 0.
type ring[T any] struct {
	max  int
	all  []T
	next int // where the next one goes, once the ring is full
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
	all := append([]T{}, r.all[r.next:]...) // not nil, which JSON would call null
	all = append(all, r.all[:r.next]...)
	slices.Reverse(all)
	return all[:min(limit, len(all))]
}
