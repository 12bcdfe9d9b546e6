package singleton_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/singleton"
)

func TestNewFencedMakesTheInstance(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		node := w.Start("a:1")[0]
		require.NoError(t, codec.Register[Next](node.System().Registry(), "office.Next.v1"))
		var epoch actor.Epoch
		cfg := singleton.Config[Next]{Name: "clerk", NewFenced: func(e actor.Epoch) actor.Receiver[Next] { epoch = e; return &Clerk{} }}
		clerk, err := singleton.Start(node, cfg)
		require.NoError(t, err)
		_, err = actor.Ask(t.Context(), clerk, Next{})
		require.NoError(t, err)
		require.False(t, epoch.IsZero())

		cfg.NewFenced = func(actor.Epoch) actor.Receiver[Next] { return &Clerk{} }
		again, err := singleton.Start(node, cfg)
		require.NoError(t, err, "functions aren't compared")
		require.Equal(t, clerk, again)

		cfg.New = func() actor.Receiver[Next] { return &Clerk{} }
		require.ErrorContains(t, cfg.Validate(), "want one of them")
	})
}
