package sharding

import (
	"cmp"
	"fmt"

	"github.com/troupe-go/troupe/internal/failure/callback"
)

// placement returns the configured strategy. It dereferences a *LeastShards or *LeastLoad, so that
// type switches need to handle only the value types.
func (n *node) placement() Strategy {
	switch s := n.config.Placement.(type) {
	case *LeastShards:
		return *cmp.Or(s, &LeastShards{})
	case *LeastLoad:
		return *cmp.Or(s, &LeastLoad{})
	}
	return n.config.Placement
}

// strategy returns the placement strategy for the coordinator. A strategy that calls user code is
// wrapped to contain panics.
func (n *node) strategy() Strategy {
	switch s := n.placement().(type) {
	case LeastShards, LeastLoad, ConsistentHashing:
		return s
	}
	return guardedStrategy{n}
}

// movesGently reports whether the coordinator may reduce the number of shards that a rebalance
// moves at a time. It may for LeastLoad, and for LeastShards and ConsistentHashing without
// configured limits.
func (n *node) movesGently() bool {
	switch s := n.placement().(type) {
	case LeastShards:
		return s == LeastShards{}
	case ConsistentHashing:
		return s == ConsistentHashing{}
	case LeastLoad:
		return true
	}
	return false
}

// guardedStrategy wraps the user's strategy. If that panics or calls runtime.Goexit, Allocate falls
// back to LeastShards, and Rebalance moves nothing.
type guardedStrategy struct{ *node }

func (g guardedStrategy) Allocate(shard int, hosts []Host) (i int) {
	if !g.call(func() { i = g.config.Placement.Allocate(shard, hosts) }) {
		return LeastShards{}.Allocate(shard, hosts)
	}
	return i
}

func (g guardedStrategy) Rebalance(owners []int, hosts []Host) (moves []int) {
	g.call(func() { moves = g.config.Placement.Rebalance(owners, hosts) })
	return moves
}

func (g guardedStrategy) call(f func()) (returned bool) {
	panicked, returned := callback.Isolate(f)
	if !returned {
		g.sys.Log().Error().Str("sharding", g.name).Str("strategy", fmt.Sprintf("%T", g.config.Placement)).Interface("panic", panicked).
			Msg("the placement strategy panics or calls runtime.Goexit; the shard goes to the host with the fewest, and nothing is rebalanced")
	}
	return returned
}
