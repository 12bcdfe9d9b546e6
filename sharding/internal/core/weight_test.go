package core

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// weightedHosts returns hosts without shards.
func weightedHosts(weights ...int) (hosts []Host) {
	for i, w := range weights {
		hosts = append(hosts, Host{Node: Node{Addr: fmt.Sprintf("h%d:1", i)}, Weight: w})
	}
	return hosts
}

func TestSharesFollowTheWeightsFromAnyStart(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		weights, sum := make([]int, 2+random.IntN(5)), 0
		for i := range weights {
			weights[i] = 1 + random.IntN(1<<random.IntN(7))
			sum += weights[i]
		}
		hosts, owners := weightedHosts(weights...), make([]int, 1+random.IntN(300))
		for shard := range owners {
			owners[shard] = random.IntN(1 + random.IntN(len(hosts)))
			hosts[owners[shard]].Shards++
		}
		moved := 0
		for moves := (LeastShards{}).Rebalance(owners, hosts); len(moves) > 0; moves = (LeastShards{}).Rebalance(owners, hosts) {
			for _, shard := range moves {
				hosts[owners[shard]].Shards--
				owners[shard] = LeastShards{}.Allocate(shard, hosts)
				hosts[owners[shard]].Shards++
			}
			moved += len(moves)
			require.LessOrEqual(t, moved, len(owners), "seed %d: rebalancing doesn't end", seed)
		}
		for _, h := range hosts {
			require.InDelta(t, float64(len(owners)*h.Weight)/float64(sum), h.Shards, 2, "seed %d: %+v", seed, hosts)
		}
	}
}

func TestConsistentHashingFollowsTheWeights(t *testing.T) {
	hosts, equal := weightedHosts(1, 1, 6), weightedHosts(0, 1, 1)
	counts := make([]int, len(hosts))
	for shard := range 4000 {
		i := ConsistentHashing{}.Allocate(shard, hosts)
		counts[i]++
		if i != 2 {
			require.Equal(t, ConsistentHashing{}.Allocate(shard, equal), i, "shards move only to the host whose weight has grown")
		}
	}
	require.InDeltaSlice(t, []int{500, 500, 3000}, counts, 100)
}
