package ddata_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestStatsCountReadsUpdatesAndFailuresOnTheCallingNode(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, "a:1", "b:1")
		a, b := nodes[0], nodes[1]
		require.Zero(t, a.data.Stats())
		key := use[ddata.Flag](t, a, "open")
		_, err := key.Get(t.Context(), ddata.Local)
		require.NoError(t, err)
		_, err = key.Update(t.Context(), ddata.Majority, ddata.Flag.On)
		require.NoError(t, err)
		_, err = key.Get(t.Context(), ddata.Majority)
		require.NoError(t, err)
		got := a.data.Stats()
		require.Positive(t, got.SentBytes)
		require.Less(t, got.SentBytes, uint64(100))
		got.SentBytes = 0
		require.Equal(t, ddata.Stats{Keys: 1, Updates: 1, Found: 1, Missing: 1}, got)
		require.Equal(t, ddata.Stats{Keys: 1}, b.data.Stats(), "changes count where they were made")

		require.NoError(t, key.Delete(t.Context(), ddata.Local))
		_, err = key.Get(t.Context(), ddata.Local)
		require.ErrorIs(t, err, ddata.ErrDeleted)
		w.Cut(b.Cluster)
		_, err = use[ddata.Flag](t, a, "other").Get(t.Context(), ddata.All)
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		got = a.data.Stats()
		got.SentBytes = 0
		require.Equal(t, ddata.Stats{Keys: 1, Updates: 2, Found: 1, Missing: 2, Failed: 1}, got)
	})
}
