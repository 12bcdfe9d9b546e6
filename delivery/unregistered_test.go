package delivery_test

import (
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

func TestEachUnregisteredTypeGetsOneWarning(t *testing.T) {
	type (
		order  struct{}
		refund struct{}
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		logs := testkit.NewLogs(t)
		w.Configure = func(c *clustertest.Config) {
			c.System.Logger = logs.Logger()
			require.NoError(t, delivery.Register(c.System.Registry))
		}
		nodes := w.Start("n0:1", "n1:1")
		p, err := delivery.NewProducer[any](nodes[0].System(), "orders", delivery.ProducerConfig{})
		require.NoError(t, err)
		_, err = nodes[1].System().Spawn("w", func() actor.Actor { return &confirmer[any]{producer: from(nodes[1], p.PID())} })
		require.NoError(t, err)
		for _, msg := range []any{order{}, refund{}, order{}, refund{}} {
			require.ErrorContains(t, p.SendConfirmed(t.Context(), msg), "not registered")
		}
		for _, name := range []string{"order", "refund"} {
			require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "delivery_test." + name}), name)
		}
	})
}
