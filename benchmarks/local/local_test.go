package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// TestEveryWorkloadRuns runs each workload once for every contender, as small as possible.
// The results mean nothing.
func TestEveryWorkloadRuns(t *testing.T) {
	for _, w := range workloads(5000) {
		t.Run(w.ID, func(t *testing.T) {
			for _, c := range w.Contenders {
				got, err := w.Run(c, "")
				require.NoError(t, err, c)
				figure, ok := got[""]
				require.True(t, ok, c)
				require.GreaterOrEqual(t, figure, 0.0, c)
			}
		})
	}
}

func TestWorkloadIDsAndContendersAreUniqueAndContainNoCommas(t *testing.T) {
	ids := map[string]bool{}
	for _, w := range workloads(1) {
		require.False(t, ids[w.ID], w.ID)
		ids[w.ID] = true
		require.NotContains(t, w.ID, ",", "it is an argument")
		require.NotContains(t, strings.Join(w.Contenders, " "), ",", "each is an argument")
		require.Equal(t, len(w.Contenders), len(slices.Compact(slices.Sorted(slices.Values(w.Contenders)))), w.ID)
	}
}

func TestRowsCompareWithTheBetterBaseline(t *testing.T) {
	samples := map[string][]float64{channels: {200}, queue: {400}, product: {100}}
	r := compare.Row{Samples: samples}
	require.Equal(t, 0.5, pair(r)[0].Ratio(), "lower is better")
	r.Higher = true
	require.Equal(t, 0.25, pair(r)[0].Ratio(), "higher is better")
}

func TestOnlyOrdinaryCodeMakesContexts(t *testing.T) {
	for _, s := range []style{ordinary, tuned} {
		ctx, cancel := s.context()
		_, limited := ctx.Deadline()
		cancel()
		require.Equal(t, s == ordinary, limited)
	}
}
