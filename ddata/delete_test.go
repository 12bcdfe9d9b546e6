package ddata_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestAllNodesForgetADeletionTogether(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := ddata.Config{DeletedFor: 20 * time.Second}
		first := startWith(t, w, cfg, "a:1")[0]
		update(t, first, "words", adding("old"))
		require.NoError(t, use[words](t, first, "words").Delete(t.Context(), ddata.All))
		over := time.Now().Add(cfg.DeletedFor + 100*time.Millisecond)
		time.Sleep(5 * time.Second)
		late := startWith(t, w, cfg, "b:1")[0]
		_, err := use[words](t, late, "words").Update(t.Context(), ddata.Local, adding("early"))
		require.ErrorIs(t, err, ddata.ErrDeleted)
		time.Sleep(time.Until(over))
		update(t, first, "words", adding("new"))
		update(t, late, "words", adding("newer"))
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"new", "newer"}, slices.Collect(local[words](t, first, "words").All()))
	})
}

func TestARestartDoesntProlongAStoredDeletion(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := ddata.Config{DeletedFor: 20 * time.Second, Durable: []string{""}, Store: &ddata.Memory{}}
		n := startWith(t, w, cfg, "a:1")[0]
		require.NoError(t, use[words](t, n, "words").Delete(t.Context(), ddata.Local))
		w.Stop(n.Cluster)
		time.Sleep(12 * time.Second)
		n = startWith(t, w, cfg, "a:1")[0]
		_, err := use[words](t, n, "words").Get(t.Context(), ddata.Local)
		require.ErrorIs(t, err, ddata.ErrDeleted)
		time.Sleep(9 * time.Second)
		update(t, n, "words", adding("new"))
	})
}

func TestAWriteThatMeetsADeletionFails(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := diverged(t, w, func(n *node) { require.NoError(t, use[words](t, n, "words").Delete(t.Context(), ddata.Local)) })
		_, err := use[words](t, nodes[0], "words").Update(t.Context(), ddata.All, adding("pen"))
		require.ErrorIs(t, err, ddata.ErrDeleted)
	})
}
