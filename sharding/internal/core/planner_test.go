package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlansFillAnEmptyHostUnderEvenLoadAndThenEnd(t *testing.T) {
	for _, size := range []struct{ hosts, shards int }{{2, 16}, {8, 128}, {30, 300}, {2, 1024}, {12, 8192}} {
		owners := make([]int, size.shards)
		for shard := range owners {
			owners[shard] = shard % size.hosts
		}
		var b loadModel
		for plans := 0; plans == 0 || len(b.steps) > 0; plans++ {
			require.Less(t, plans, 10, "%+v", size)
			b = loadModel{
				hosts: make([]float64, size.hosts+1), weights: slices.Repeat([]float64{1}, size.hosts+1),
				shards: slices.Repeat([]float64{1}, size.shards), owners: slices.Clone(owners),
			}
			for _, owner := range owners {
				b.hosts[owner]++
			}
			for _, step := range b.plan() {
				owners[step.shard] = step.to
			}
		}
		require.GreaterOrEqual(t, b.level(size.hosts), deficientLoad, "%+v", size)
	}
}
