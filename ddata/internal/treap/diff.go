package treap

import "iter"

// Difference is a key whose value may differ between two maps.
type Difference[V any] struct {
	Key          string
	Old, New     V
	InOld, InNew bool
}

// Diff yields, in sorted order, the keys whose tree nodes old and next don't share. These include
// every key that was added, changed or deleted, and for each of those a logarithmic number of
// unchanged keys. If one map was derived from the other, the running time therefore depends on the
// number of changes, not on the size of the maps.
func Diff[V any](old, next Map[V]) iter.Seq[Difference[V]] {
	return func(yield func(Difference[V]) bool) { diff(old.root, next.root, yield) }
}

func diff[V any](a, b *node[V], yield func(Difference[V]) bool) bool {
	switch {
	case a == b:
		return true
	case b == nil || a != nil && a.above(b): // b lacks a.key, which would otherwise be b's root
		left, right := b.split(a.key)
		return diff(a.left, left, yield) && yield(Difference[V]{Key: a.key, Old: a.value, InOld: true}) && diff(a.right, right, yield)
	case a == nil || b.above(a):
		left, right := a.split(b.key)
		return diff(left, b.left, yield) && yield(Difference[V]{Key: b.key, New: b.value, InNew: true}) && diff(right, b.right, yield)
	}
	return diff(a.left, b.left, yield) && yield(Difference[V]{a.key, a.value, b.value, true, true}) && diff(a.right, b.right, yield)
}

// split divides the tree n into the keys that are less than key and those that are greater. n must
// not contain key.
func (n *node[V]) split(key string) (before, after *node[V]) {
	switch {
	case n == nil:
		return nil, nil
	case key < n.key:
		before, after = n.left.split(key)
		if before == nil {
			return nil, n
		}
		return before, n.with(after, n.right)
	}
	before, after = n.right.split(key)
	if after == nil {
		return n, nil
	}
	return n.with(n.left, before), after
}
