package sharding_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/sharding"
)

func TestNodesGetShardsInProportionToTheirWeights(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		weight := func(n int) func(*sharding.Config[command]) {
			return func(c *sharding.Config[command]) { c.Weight = n }
		}
		a, b := w.start("a:1", weight(0)), w.start("b:1", weight(2))
		w.AwaitUp(20 * time.Second)
		for _, id := range ids(40) { // in all 12 shards
			a.mustRead(id)
		}
		w.Until("4 and 8 shards", time.Minute, func() bool { return len(a.sh.Shards()) == 4 && len(b.sh.Shards()) == 8 })
		c := w.start("c:1", weight(3))
		w.Until("2, 4 and 6 shards", time.Minute, func() bool {
			return len(a.sh.Shards()) == 2 && len(b.sh.Shards()) == 4 && len(c.sh.Shards()) == 6
		})
		moves := c.sh.Stats().ShardsStarted
		w.pass(time.Minute)
		require.Equal(t, moves, c.sh.Stats().ShardsStarted, "the shares are stable")

		require.ErrorContains(t, sharding.Config[command]{Name: "n", ProxyOnly: true, Weight: -1}.Validate(), "Weight -1: want 1 to")
	})
}
