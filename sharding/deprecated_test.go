package sharding_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

func TestRebalanceIsThePlacementUnlessThatIsSet(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		node := w.Start("a:1")[0]
		for name, c := range map[string]struct {
			rebalance       sharding.LeastShards
			placement, want sharding.Strategy
		}{
			"absolute": {sharding.LeastShards{Absolute: 3}, nil, sharding.LeastShards{Absolute: 3}},
			"relative": {sharding.LeastShards{Relative: 0.5}, nil, sharding.LeastShards{Absolute: 10, Relative: 0.5}},
			"neither":  {sharding.LeastShards{}, nil, sharding.LeastShards{}},
			"both":     {sharding.LeastShards{Absolute: 3}, sharding.ConsistentHashing{}, sharding.ConsistentHashing{}},
		} {
			started, err := sharding.Start(node, sharding.Config[any]{
				Name: name, Rebalance: c.rebalance, Placement: c.placement,
				New: func(*sharding.Entity) actor.Receiver[any] { return nil },
			})
			require.NoError(t, err)
			require.Equal(t, c.want, started.Config().Placement, name)
		}
	})
}
