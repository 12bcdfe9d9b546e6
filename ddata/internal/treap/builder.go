package treap

// Builder builds a [Map] in linear time from keys that are set in ascending order. Any other order
// also works, but each key then costs as much as [Map.Set]. The zero Builder is ready to use.
type Builder[V any] struct {
	// spine is the path from the root to the largest key. Its nodes aren't shared yet, and their
	// sizes haven't been computed.
	spine []*node[V]
	built Map[V] // the whole map, once a key was set out of order
}

// Set sets a value for a key.
func (b *Builder[V]) Set(key string, value V) {
	if top := len(b.spine) - 1; b.built.root != nil || top >= 0 && key <= b.spine[top].key {
		b.built = b.Map().Set(key, value)
		return
	}
	n := &node[V]{key: key, priority: priorityOf(key), value: value}
	for len(b.spine) > 0 && n.above(b.spine[len(b.spine)-1]) {
		n.left = b.pop()
	}
	if top := len(b.spine) - 1; top >= 0 {
		b.spine[top].right = n
	}
	b.spine = append(b.spine, n)
}

// pop removes the last node from b.spine, computes its size, and returns it.
func (b *Builder[V]) pop() *node[V] {
	top := len(b.spine) - 1
	n := b.spine[top]
	b.spine = b.spine[:top]
	n.size = sizeOver(n.left, n.right)
	return n
}

// Map returns the finished map. The Builder must not be used afterwards.
func (b *Builder[V]) Map() Map[V] {
	for len(b.spine) > 0 {
		b.built.root = b.pop()
	}
	return b.built
}
