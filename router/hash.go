package router

import (
	"cmp"
	"fmt"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
)

// Hashable is a message that provides the key by which it is routed.
type Hashable interface {
	// HashKey returns the message's routing key, or "" if it has none.
	HashKey() string
}

// Keyed wraps a message together with its routing key. The routee receives only Message, unless the
// router has the option [Nested].
type Keyed struct {
	Key     string
	Message any
}

// KeyOf turns a key function for messages of type M into one for all messages. Messages of
// other types have no key.
func KeyOf[M any](key func(msg M) string) func(msg any) string {
	return func(msg any) string {
		if m, ok := msg.(M); ok {
			return key(m)
		}
		return ""
	}
}

// ConsistentHash sends messages with the same key to the same routee. When a routee is
// added, about one key in n moves to it; when one is removed, only its keys move. Routers
// on different nodes with the same routees agree.
//
// The key comes from the [Keyed] around the message, else from Key, else from the message's
// [Hashable] method. A message without a key becomes a dead letter.
type ConsistentHash struct {
	// Key returns the key of a message, or "" if it has none. It may be nil if messages
	// carry their keys. It runs on the sender's goroutine; a panic counts as no key. See
	// [KeyOf].
	Key func(msg any) string
	// VirtualNodes is how many points each routee has on the hash ring. Default 100, which
	// makes shares equal to within about a tenth. More points spread keys more evenly, and
	// take 16 bytes each.
	VirtualNodes int
}

const (
	virtualNodesDefault = 100
	maxVirtualNodes     = 10_000
)

func (c ConsistentHash) check(bool) error {
	if c.VirtualNodes < 0 || c.VirtualNodes > maxVirtualNodes {
		return fmt.Errorf("ConsistentHash.VirtualNodes is %d: must be 1 to %d, or 0 for %d",
			c.VirtualNodes, maxVirtualNodes, virtualNodesDefault)
	}
	return nil
}

func (c ConsistentHash) newPicker(routees []actor.PID, before Picker, _ *rand.Rand) Picker {
	r := &ring{virtual: cmp.Or(c.VirtualNodes, virtualNodesDefault), hash: xxhash.Sum64String}
	if h, ok := before.(*hashed); ok {
		r = h.nodes.(*ring) // a router never changes its logic
	}
	return &hashed{key: c.Key, nodes: r.with(namesOf(routees))}
}

// Rendezvous sends messages with the same key to the same routee, like [ConsistentHash], but uses
// rendezvous hashing: every routee has a rank for each key, and the highest wins. It spreads keys
// evenly and needs hardly any memory, but the cost of a message grows with the number of routees.
// Prefer it for up to about ten routees.
type Rendezvous struct {
	// Key returns the routing key of a message, or "" if it has none. The rules of
	// [ConsistentHash.Key] apply.
	Key func(msg any) string
}

func (Rendezvous) check(bool) error { return nil }

func (r Rendezvous) newPicker(routees []actor.PID, _ Picker, _ *rand.Rand) Picker {
	return &hashed{key: r.Key, nodes: newRanks(namesOf(routees))}
}

type hashed struct {
	key   func(msg any) string
	nodes interface{ find(key uint64) int }
}

func (h *hashed) Pick(msg any) int {
	key := h.keyOf(msg)
	if key == "" {
		return -1
	}
	return h.nodes.find(xxhash.Sum64String(key))
}

func (h *hashed) keyOf(msg any) (key string) {
	defer func() {
		if recover() != nil {
			key = ""
		}
	}()
	if k, ok := msg.(Keyed); ok {
		if k.Key != "" {
			return k.Key
		}
		msg = k.Message
	}
	if h.key != nil {
		key = h.key(msg)
		if key != "" {
			return key
		}
	}
	if k, ok := msg.(Hashable); ok {
		return k.HashKey()
	}
	return ""
}

// namesOf returns a name for each routee that is the same on every node: its address and path. The
// node's UID and the actor's ID are left out, so that an actor that is spawned again at the same
// path keeps its keys.
func namesOf(routees []actor.PID) []string {
	names := make([]string, len(routees))
	for i, r := range routees {
		l := r.Location()
		names[i] = l.Addr + l.Path
	}
	return names
}

// ranks holds the routees' names and their hashes, for rendezvous hashing.
type ranks struct {
	hashes []uint64
	names  []string
}

func newRanks(names []string) ranks {
	r := ranks{hashes: make([]uint64, len(names)), names: names}
	for i, name := range names {
		r.hashes[i] = xxhash.Sum64String(name)
	}
	return r
}

// find returns the index of the routee with the highest rank for key.
func (r ranks) find(key uint64) int {
	best, highest := 0, mix(key^r.hashes[0])
	for i, h := range r.hashes[1:] {
		rank := mix(key ^ h)
		if rank > highest || rank == highest && r.names[i+1] < r.names[best] {
			best, highest = i+1, rank
		}
	}
	return best
}
