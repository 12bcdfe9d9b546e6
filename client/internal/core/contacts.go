package core

import (
	"cmp"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
)

// Contacts holds a client's contact points, which are the gateway addresses from its configuration
// and those announced by the cluster. It selects the address to dial next.
type Contacts struct {
	configured, announced []string
	doubtful              []string // addresses that probably don't answer, and are dialled last

	seed      uint64
	attempts  uint64            // number of the latest attempt to connect
	succeeded uint64            // number of the latest attempt that succeeded
	dialled   map[string]uint64 // number of the latest attempt at each known address
	last      string            // address of the latest attempt
	failed    int               // consecutive connection failures
}

// NewContacts returns a Contacts with the configured gateway addresses. seed determines the order
// in which they are tried, so that the clients of a failed node spread over the remaining gateways.
func NewContacts(configured []string, seed uint64) Contacts {
	return Contacts{configured: unique(configured), seed: seed, dialled: map[string]uint64{}}
}

// All returns the configured and announced gateway addresses, sorted.
func (c *Contacts) All() []string { return unique(slices.Concat(c.announced, c.configured)) }

// Announce replaces the announced gateway addresses with those that a gateway can and can't reach,
// and reports whether the set of known addresses has changed.
func (c *Contacts) Announce(reachable, unreachable []string) bool {
	before := c.All()
	// An address is in both lists if its node has restarted, or if gateways share it.
	c.announced, c.doubtful = unique(slices.Concat(reachable, unreachable)), without(unreachable, reachable)
	all := c.All()
	maps.DeleteFunc(c.dialled, func(addr string, _ uint64) bool { return !slices.Contains(all, addr) })
	return !slices.Equal(before, all)
}

// Next returns the gateway address to dial next. After a connection has been lost, it returns each
// address once, and the doubtful ones last.
//
// Once all have failed, it alternates between configured and learnt addresses. The cluster may have
// restarted elsewhere, so that only a configured name still leads to it, and a full cycle would
// spend a timeout on each vanished gateway before it returned to that name. If there are no
// more learnt addresses than configured ones, a full cycle returns there at least as soon.
func (c *Contacts) Next() string {
	untried := slices.DeleteFunc(c.All(), func(addr string) bool { return c.dialled[addr] > c.succeeded })
	likely, learnt := without(untried, c.doubtful), without(c.announced, c.configured)
	candidates := c.configured
	switch {
	case len(likely) > 0:
		candidates = likely
	case len(untried) > 0:
		candidates = untried
	case len(learnt) <= len(c.configured):
		candidates = c.All()
	case slices.Contains(c.configured, c.last):
		candidates = learnt
	}
	c.last = slices.MinFunc(candidates, func(a, b string) int {
		return cmp.Or(cmp.Compare(c.dialled[a], c.dialled[b]), cmp.Compare(c.rank(a), c.rank(b)))
	})
	c.attempts++
	c.dialled[c.last] = c.attempts
	return c.last
}

func (c *Contacts) rank(addr string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(addr)) // a hash never fails
	return rand.NewPCG(c.seed, h.Sum64()).Uint64()
}

// Succeeded records a successful connection, which resets the failure count.
func (c *Contacts) Succeeded() { c.failed, c.succeeded = 0, c.attempts }

// Avoid records that the current gateway has fallen silent or is stopping, so that it is dialled
// even after the unreachable ones. A gateway whose connection has merely broken is a better guess
// than those, because its machine is likely to answer at once.
func (c *Contacts) Avoid() { c.doubtful = unique(append(c.doubtful, c.last)) }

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

// without returns a copy of addrs that lacks the addresses in omit.
func without(addrs, omit []string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(a string) bool { return slices.Contains(omit, a) })
}
