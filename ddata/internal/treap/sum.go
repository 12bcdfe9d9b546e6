package treap

// Rank returns the number of keys in m that are less than key.
func (m Map[V]) Rank(key string) (rank int) {
	for n := m.root; n != nil; {
		if key <= n.key {
			n = n.left
		} else {
			rank, n = rank+n.left.len()+1, n.right
		}
	}
	return rank
}

// KeyAt returns the key at the zero-based position rank in sorted order, or "" if rank is out of
// range.
func (m Map[V]) KeyAt(rank int) string {
	for n := m.root; n != nil; {
		switch left := n.left.len(); {
		case rank < left:
			n = n.left
		case rank > left:
			rank, n = rank-left-1, n.right
		default:
			return n.key
		}
	}
	return ""
}

// Sum returns the sum of the hashes of the first count entries. Subtrees cache their sums, so Sum takes
// logarithmic time, plus the time for nodes that no earlier call has visited. Because maps share
// nodes, all calls for one V must pass the same hash function.
func (m Map[V]) Sum(count int, hash func(key string, value V) uint64) (sum uint64) {
	for n := m.root; n != nil && count > 0; {
		switch left := n.left.len(); {
		case count >= n.len():
			return sum + n.total(hash)
		case count <= left:
			n = n.left
		default: // subtract cached sums, because hashing n's entry may be expensive
			sum, count, n = sum+n.total(hash)-n.right.total(hash), count-left-1, n.right
		}
	}
	return sum
}

func (n *node[V]) total(hash func(string, V) uint64) uint64 {
	if n == nil {
		return 0
	}
	sum := n.sum.Load()
	if sum == 0 {
		sum = n.left.total(hash) + hash(n.key, n.value) + n.right.total(hash)
		n.sum.Store(sum)
	}
	return sum
}
