package sharding

import "fmt"

// guardedStrategy is the user's strategy. If a call panics, the default strategy answers instead.
type guardedStrategy struct{ *node }

// Allocate calls the user's strategy.
func (g guardedStrategy) Allocate(shard int, hosts []Host) (i int) {
	defer g.recovered(func() { i = LeastShards{}.Allocate(shard, hosts) })
	return g.config.Placement.Allocate(shard, hosts)
}

// Rebalance calls the user's strategy.
func (g guardedStrategy) Rebalance(owners []int, hosts []Host) (moves []int) {
	defer g.recovered(func() { moves = nil })
	return g.config.Placement.Rebalance(owners, hosts)
}

func (g guardedStrategy) recovered(otherwise func()) {
	if p := recover(); p != nil {
		g.sys.Log().Error().Str("sharding", g.name).Str("strategy", fmt.Sprintf("%T", g.config.Placement)).Interface("panic", p).
			Msg("the placement strategy panics; the shard goes to the host with the fewest, and nothing is rebalanced")
		otherwise()
	}
}
