package remote

import (
	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// namesMax is the capacity of each of a connection's caches of receivers, senders and message
// types.
const namesMax = 1024

// names caches the resolved value of each name that arrives on a connection, so that a name is
// looked up and checked only once. A full cache evicts the least recently used name, which keeps
// the frequent names cached. The zero value is ready to use.
type names[V any] struct {
	byHash *simplelru.LRU[uint64, named[V]] // entries by hash of the name, so that lookups don't copy it
}

type named[V any] struct {
	name  string
	value V
}

func (n *names[V]) find(name []byte) (value V, ok bool) {
	if n.byHash == nil {
		return value, false
	}
	found, ok := n.byHash.Get(xxhash.Sum64(name))
	if !ok || found.name != string(name) {
		return value, false
	}
	return found.value, true
}

func (n *names[V]) add(name []byte, value V) {
	if n.byHash == nil {
		n.byHash, _ = simplelru.NewLRU[uint64, named[V]](namesMax, nil) // it fails for sizes below 1 only
	}
	n.byHash.Add(xxhash.Sum64(name), named[V]{string(name), value})
}
