package gossip

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Ordering is the result of comparing two vector clocks.
type Ordering int

// The possible results of [VClock.Compare].
const (
	// Same means that the two vector clocks are equal.
	Same Ordering = iota
	// Before means that the other vector clock contains every change in this one, and more.
	Before
	// After means that this vector clock contains every change in the other, and more.
	After
	// Concurrent means that each vector clock contains changes that the other lacks.
	Concurrent
)

// VClock is a vector clock: it counts the changes by each node that a state contains. It
// is a value, and its methods return new ones. The zero VClock contains no changes.
type VClock struct {
	entries []clockEntry // change count of each node that has made changes, sorted by node
}

type clockEntry struct {
	node  membership.Node
	count uint64
}

// Len returns the number of nodes with an entry.
func (c VClock) Len() int { return len(c.entries) }

// Count returns the number of changes by n that c contains.
func (c VClock) Count(n membership.Node) uint64 {
	if i, ok := c.find(n); ok {
		return c.entries[i].count
	}
	return 0
}

func (c VClock) find(n membership.Node) (int, bool) {
	return slices.BinarySearchFunc(c.entries, n, func(e clockEntry, n membership.Node) int { return e.node.Compare(n) })
}

// Bump returns c with one more change by n.
func (c VClock) Bump(n membership.Node) VClock {
	i, ok := c.find(n)
	if !ok {
		return VClock{slices.Insert(slices.Clone(c.entries), i, clockEntry{n, 1})}
	}
	entries := slices.Clone(c.entries)
	entries[i].count++
	return VClock{entries}
}

// Keep returns c without the entries of nodes for which keep is false.
func (c VClock) Keep(keep func(membership.Node) bool) VClock {
	entries := make([]clockEntry, 0, len(c.entries))
	for _, e := range c.entries {
		if keep(e.node) {
			entries = append(entries, e)
		}
	}
	return VClock{entries}
}

// Merge returns the clock with the larger count for each node.
func (c VClock) Merge(o VClock) VClock {
	return VClock{mergeSorted(c.entries, o.entries,
		func(a, b clockEntry) int { return a.node.Compare(b.node) },
		func(a, b clockEntry) clockEntry { return clockEntry{a.node, max(a.count, b.count)} })}
}

// Compare returns the ordering of c relative to o. A node without an entry counts as 0.
func (c VClock) Compare(o VClock) Ordering {
	var less, more bool
	i, j := 0, 0
	for i < len(c.entries) || j < len(o.entries) {
		switch side := compareHeads(c.entries, o.entries, i, j); {
		case side < 0:
			more = true
			i++
		case side > 0:
			less = true
			j++
		default:
			less = less || c.entries[i].count < o.entries[j].count
			more = more || c.entries[i].count > o.entries[j].count
			i, j = i+1, j+1
		}
	}
	switch {
	case less && more:
		return Concurrent
	case less:
		return Before
	case more:
		return After
	}
	return Same
}

// compareHeads compares the next entries of two sorted lists. An exhausted list comes
// last.
func compareHeads(a, b []clockEntry, i, j int) int {
	switch {
	case i == len(a):
		return 1
	case j == len(b):
		return -1
	}
	return a[i].node.Compare(b[j].node)
}

// mergeSorted merges the sorted, duplicate-free lists a and b into a new slice. For an element that
// occurs in each list, it calls both to combine the two versions.
func mergeSorted[E any](a, b []E, compare func(a, b E) int, both func(a, b E) E) []E {
	out := make([]E, 0, len(a)+len(b))
	i, j := 0, 0
	for i < len(a) && j < len(b) {
		switch c := compare(a[i], b[j]); {
		case c < 0:
			out = append(out, a[i])
			i++
		case c > 0:
			out = append(out, b[j])
			j++
		default:
			out = append(out, both(a[i], b[j]))
			i, j = i+1, j+1
		}
	}
	return append(append(out, a[i:]...), b[j:]...)
}

func compareNodes(a, b membership.Node) int { return a.Compare(b) }
