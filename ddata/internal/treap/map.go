package treap

import (
	"iter"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// Map is an immutable sorted map. The zero Map is empty. Getting and setting take
// logarithmic time.
type Map[V any] struct{ root *node[V] }

type node[V any] struct {
	key         string
	priority    uint32
	size        uint32
	value       V
	left, right *node[V]
	sum         atomic.Uint64 // cached checksum of the subtree; 0 until Map.Sum computes it
}

func priorityOf(key string) uint32 { return uint32(xxhash.Sum64String(key) >> 32) }

func sizeOver[V any](left, right *node[V]) uint32 { return uint32(left.len() + 1 + right.len()) }

// Len returns the number of keys.
func (m Map[V]) Len() int { return m.root.len() }

func (n *node[V]) len() int {
	if n == nil {
		return 0
	}
	return int(n.size)
}

// Same reports whether m and o share the same memory. If they don't, they may still be
// equal.
func (m Map[V]) Same(o Map[V]) bool { return m.root == o.root }

// Get returns the value of a key.
func (m Map[V]) Get(key string) (value V, ok bool) {
	for n := m.root; n != nil; {
		switch {
		case key < n.key:
			n = n.left
		case key > n.key:
			n = n.right
		default:
			return n.value, true
		}
	}
	return value, false
}

// Set returns m with a value set for a key.
func (m Map[V]) Set(key string, value V) Map[V] {
	return Map[V]{m.root.set(key, priorityOf(key), value)}
}

// Delete returns m without a key.
func (m Map[V]) Delete(key string) Map[V] {
	if _, ok := m.Get(key); !ok {
		return m
	}
	return Map[V]{m.root.delete(key)}
}

// All yields all keys and values, sorted by key.
func (m Map[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) { m.root.all(yield) }
}

func (n *node[V]) all(yield func(string, V) bool) bool {
	return n == nil || n.left.all(yield) && yield(n.key, n.value) && n.right.all(yield)
}

// From yields the entries whose keys are greater than or equal to first, sorted by key.
func (m Map[V]) From(first string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) { m.root.from(first, yield) }
}

func (n *node[V]) from(first string, yield func(string, V) bool) bool {
	switch {
	case n == nil:
		return true
	case n.key < first:
		return n.right.from(first, yield)
	}
	return n.left.from(first, yield) && yield(n.key, n.value) && n.right.all(yield)
}

func (n *node[V]) with(left, right *node[V]) *node[V] {
	return &node[V]{key: n.key, priority: n.priority, size: sizeOver(left, right), value: n.value, left: left, right: right}
}

func (n *node[V]) set(key string, priority uint32, value V) *node[V] {
	switch {
	case n == nil:
		return &node[V]{key: key, priority: priority, value: value, size: 1}
	case key == n.key:
		return &node[V]{key: key, priority: priority, size: n.size, value: value, left: n.left, right: n.right}
	case key < n.key:
		left := n.left.set(key, priority, value)
		if left.above(n) {
			return left.with(left.left, n.with(left.right, n.right))
		}
		return n.with(left, n.right)
	default:
		right := n.right.set(key, priority, value)
		if right.above(n) {
			return right.with(n.with(n.left, right.left), right.right)
		}
		return n.with(n.left, right)
	}
}

// above reports whether n belongs closer to the root than o: it has the higher priority or, if the
// priorities are equal, the smaller key.
func (n *node[V]) above(o *node[V]) bool {
	return n.priority > o.priority || n.priority == o.priority && n.key < o.key
}

func (n *node[V]) delete(key string) *node[V] {
	switch {
	case key < n.key:
		return n.with(n.left.delete(key), n.right)
	case key > n.key:
		return n.with(n.left, n.right.delete(key))
	}
	return join(n.left, n.right)
}

// join returns a tree with the nodes of both trees. All keys of left must be smaller than
// those of right.
func join[V any](left, right *node[V]) *node[V] {
	switch {
	case left == nil:
		return right
	case right == nil:
		return left
	case left.above(right):
		return left.with(left.left, join(left.right, right))
	default:
		return right.with(join(left, right.left), right.right)
	}
}
