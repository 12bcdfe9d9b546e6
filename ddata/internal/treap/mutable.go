package treap

import "iter"

// Mutable is a sorted map that changes in place. A [Map] copies a path for each change, and that
// garbage fragments the heap around the nodes that stay; a Mutable allocates one node for each key.
// The zero Mutable is empty. Don't copy a Mutable, or change it during an iteration.
type Mutable[V any] struct{ m Map[V] }

// Len returns the number of keys.
func (t *Mutable[V]) Len() int { return t.m.Len() }

// Get returns the value of a key.
func (t *Mutable[V]) Get(key string) (value V, ok bool) { return t.m.Get(key) }

// All yields all keys and values, sorted by key.
func (t *Mutable[V]) All() iter.Seq2[string, V] { return t.m.All() }

// From yields the entries whose keys are greater than or equal to first, sorted by key.
func (t *Mutable[V]) From(first string) iter.Seq2[string, V] { return t.m.From(first) }

// Set sets the value of a key.
func (t *Mutable[V]) Set(key string, value V) { t.m.root = t.m.root.setInPlace(key, value) }

// Delete removes a key.
func (t *Mutable[V]) Delete(key string) { t.m.root = t.m.root.deleteInPlace(key) }

func (n *node[V]) link(left, right *node[V]) *node[V] {
	n.left, n.right, n.size = left, right, sizeOver(left, right)
	return n
}

func (n *node[V]) setInPlace(key string, value V) *node[V] {
	switch {
	case n == nil:
		return &node[V]{key: key, priority: priorityOf(key), value: value, size: 1}
	case key == n.key:
		n.value = value
		return n
	case key < n.key:
		left := n.left.setInPlace(key, value)
		if left.above(n) {
			return left.link(left.left, n.link(left.right, n.right))
		}
		return n.link(left, n.right)
	default:
		right := n.right.setInPlace(key, value)
		if right.above(n) {
			return right.link(n.link(n.left, right.left), right.right)
		}
		return n.link(n.left, right)
	}
}

func (n *node[V]) deleteInPlace(key string) *node[V] {
	switch {
	case n == nil:
		return nil
	case key < n.key:
		return n.link(n.left.deleteInPlace(key), n.right)
	case key > n.key:
		return n.link(n.left, n.right.deleteInPlace(key))
	}
	return join(n.left, n.right)
}
