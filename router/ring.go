package router

import (
	"cmp"
	"slices"
)

// ring is an immutable consistent-hash ring. Each point owns the hashes between the previous point
// and itself.
type ring struct {
	virtual int                      // number of points for each name
	hash    func(name string) uint64 // determines the positions of a name's points
	names   []string
	// points is sorted by position. Points at the same position are ordered by name, not by index, so
	// that all routers agree whatever the order of their routees.
	points []point
}

type point struct {
	at   uint64
	node int // index in ring.names
}

// with returns the ring for names. Sorting is the main cost, so it sorts only the points of the names
// that r lacks, and merges them with those that stay. The result doesn't depend on r's names.
func (r *ring) with(names []string) *ring {
	if slices.Equal(r.names, names) {
		return r
	}
	compare := func(a, b point) int {
		if a.at != b.at {
			return cmp.Compare(a.at, b.at)
		}
		return cmp.Or(cmp.Compare(names[a.node], names[b.node]), cmp.Compare(a.node, b.node))
	}
	moved, fresh := r.match(names)
	added := make([]point, 0, len(fresh)*r.virtual)
	for _, node := range fresh {
		h := r.hash(names[node])
		for v := range r.virtual {
			added = append(added, point{at: mix(h + uint64(v+1)*golden), node: node})
		}
	}
	slices.SortFunc(added, compare)
	if len(fresh) == len(names) {
		return &ring{r.virtual, r.hash, names, added}
	}
	points := make([]point, 0, len(names)*r.virtual)
	for _, p := range r.points {
		p.node = moved[p.node]
		if p.node < 0 {
			continue
		}
		// The comparison of positions saves the call for nearly all points.
		for len(added) > 0 && added[0].at <= p.at && compare(added[0], p) < 0 {
			points, added = append(points, added[0]), added[1:]
		}
		points = append(points, p)
	}
	return &ring{r.virtual, r.hash, names, append(points, added...)}
}

// match returns the index in names of each of r's names, or -1, and the remaining indexes of names.
//
// Two incarnations of an actor have the same name. Only one of them is matched, so the order of the
// points that stay never depends on their indexes.
func (r *ring) match(names []string) (moved, fresh []int) {
	indexes := make(map[string]int, len(r.names))
	for i, name := range r.names {
		indexes[name] = i
	}
	moved = slices.Repeat([]int{-1}, len(r.names))
	for i, name := range names {
		if was, ok := indexes[name]; ok && moved[was] < 0 {
			moved[was] = i
		} else {
			fresh = append(fresh, i)
		}
	}
	return moved, fresh
}

// find returns the index of the routee that owns the first point at or after key on the ring.
func (r *ring) find(key uint64) int {
	points := r.points
	low, high := 0, len(points)
	for low < high {
		if middle := (low + high) / 2; points[middle].at < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == len(points) {
		low = 0
	}
	return points[low].node
}
