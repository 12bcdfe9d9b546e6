package core

import (
	"cmp"
	"hash/fnv"
	"math/rand/v2"
	"slices"
)

// Contacts holds a client's contact points, which are the gateway addresses from its configuration
// and those announced by the cluster. It selects the address to dial next.
type Contacts struct {
	configured, announced []string

	seed   uint64
	last   string // gateway address that was dialled most recently
	failed int    // consecutive connection failures
}

// NewContacts returns a Contacts with the configured gateway addresses. seed determines the order
// in which they are tried, so that the clients of a failed node spread over the remaining gateways.
func NewContacts(configured []string, seed uint64) Contacts {
	return Contacts{configured: unique(configured), seed: seed}
}

// All returns the configured and announced gateway addresses, sorted.
func (c *Contacts) All() []string { return unique(slices.Concat(c.announced, c.configured)) }

// Announce replaces the announced gateway addresses with addrs, and reports whether the set of
// known addresses has changed.
func (c *Contacts) Announce(addrs []string) bool {
	before := c.All()
	c.announced = unique(addrs)
	return !slices.Equal(before, c.All())
}

// Next returns the gateway address to dial next. It cycles through all addresses before repeating
// one.
func (c *Contacts) Next() string {
	all := c.All()
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(c.rank(a), c.rank(b)) })
	c.last = all[(slices.Index(all, c.last)+1)%len(all)]
	return c.last
}

func (c *Contacts) rank(addr string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(addr)) // a hash never fails
	return rand.NewPCG(c.seed, h.Sum64()).Uint64()
}

// Succeeded records a successful connection, which resets the failure count.
func (c *Contacts) Succeeded() { c.failed = 0 }

// Failed records a failed connection attempt or a lost connection, and returns how many complete
// rounds of attempts have failed in a row. With n contact addresses, a round is n+1 failures. While
// the result is 0, the client should try the next address without a backoff.
func (c *Contacts) Failed() (rounds int) {
	c.failed++
	return c.failed / (len(c.All()) + 1)
}

// unique returns a sorted copy of addrs without duplicates and empty strings.
func unique(addrs []string) []string {
	all := slices.Sorted(slices.Values(addrs))
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return a == "" })
}
