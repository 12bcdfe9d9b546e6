package actor

import (
	"math/bits"
	"runtime"
)

// The tables that every ask uses are divided into stripes with a lock each, so that asks on
// different processors rarely wait for each other.

const (
	stripesPerProcessor = 2
	maxStripes          = 256
)

// cacheLine is padding that prevents false sharing between adjacent stripes.
type cacheLine [64]byte

// stripesFor returns the number of stripes, the separately locked parts into which the tables of
// open asks are divided. The result is a power of two. A system whose runs must be repeatable has
// one stripe: the number of processors must not affect the names of its asks, or the order in which
// they end.
func stripesFor(cfg Config) int {
	if cfg.Seed != 0 || cfg.Executor != nil {
		return 1
	}
	return min(1<<bits.Len(uint(stripesPerProcessor*runtime.GOMAXPROCS(0)-1)), maxStripes)
}

// stripe returns the index of the stripe (a separately locked part of a table of open asks) that
// holds this ask. n is the number of stripes, and must be a power of two. The index is a hash of
// the ask's deadline and timeout, so it never changes. The timeout is included because asks that
// share a context have the same deadline.
func (a *askScope) stripe(n int) int {
	const golden = 0x9e3779b97f4a7c15 // multiplicative hash, which also spreads coarse timestamps
	mixed := (uint64(a.deadline.Nanosecond()) + uint64(a.timeLimit)) * golden
	return int(mixed>>56) & (n - 1)
}
