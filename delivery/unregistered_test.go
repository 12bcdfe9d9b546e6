package delivery_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestAnUnregisteredTypeIsRefusedByItsName(t *testing.T) {
	type (
		order  struct{}
		refund struct{}
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			require.NoError(t, delivery.Register(c.System.Registry))
		}
		nodes := w.Start("n0:1", "n1:1")
		p, err := delivery.NewProducer[any](nodes[0].System(), "orders", delivery.ProducerConfig{})
		require.NoError(t, err)
		_, err = nodes[1].System().Spawn("w", func() actor.Actor { return &confirmer[any]{producer: from(nodes[1], p.PID())} })
		require.NoError(t, err)
		require.ErrorContains(t, p.Send(t.Context(), order{}), "delivery_test.order is not registered")
		require.ErrorContains(t, p.Send(t.Context(), refund{}), "delivery_test.refund is not registered")
		require.NoError(t, p.Close(t.Context()))
	})
}
