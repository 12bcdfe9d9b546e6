package actor

import (
	"math/bits"
	"runtime"
)

// The tables that every ask uses are divided into stripes with a lock each, so that asks on different processors
// rarely wait for each other.

const (
	stripesPerProcessor = 2
	maxStripes          = 256
)

// cacheLine separates a stripe from the next one in memory.
type cacheLine [64]byte

// stripesFor returns the number of stripes, which is a power of two. A system whose runs must be repeatable has one stripe:
// the number of processors must not affect the names of its asks, or the order in which they end.
func stripesFor(cfg Config) int {
	if cfg.Seed != 0 || cfg.Executor != nil {
		return 1
	}
	return min(1<<bits.Len(uint(stripesPerProcessor*runtime.GOMAXPROCS(0)-1)), maxStripes)
}

// stripe chooses one of n stripes for the ask, always the same. Asks that begin at different times differ in their
// deadlines or, if they share a context, in their time limits.
func (a *askScope) stripe(n int) int {
	const golden = 0x9e3779b97f4a7c15 // spreads the times of a coarse clock
	mixed := (uint64(a.deadline.Nanosecond()) + uint64(a.timeLimit)) * golden
	return int(mixed>>56) & (n - 1)
}
