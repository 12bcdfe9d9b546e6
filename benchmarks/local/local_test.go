package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEveryWorkloadRuns runs each workload once for every contender, as small as possible.
// The results mean nothing.
func TestEveryWorkloadRuns(t *testing.T) {
	for _, w := range workloads(5000) {
		t.Run(w.id, func(t *testing.T) {
			for _, c := range w.contenders {
				figure, ok := w.run(c)[""]
				require.True(t, ok, c)
				require.GreaterOrEqual(t, figure, 0.0, c)
			}
		})
	}
}

func TestWorkloadsHaveNames(t *testing.T) {
	ids := map[string]bool{}
	for _, w := range workloads(1) {
		require.False(t, ids[w.id], w.id)
		ids[w.id] = true
		require.NotContains(t, w.id, ",", "it is an argument")
		require.NotContains(t, strings.Join(w.contenders, " "), ",", "each is an argument")
		require.Equal(t, len(w.contenders), len(slices.Compact(slices.Sorted(slices.Values(w.contenders)))), w.id)
	}
}

func TestRowsCompareWithTheBetterBaseline(t *testing.T) {
	samples := map[string][]float64{channels: {200}, queue: {400}, product: {100}}
	w := workload{contenders: []string{channels, queue, product}}
	require.Equal(t, 0.5, w.rows(samples)[0].Ratio(), "lower is better")
	w.higher = true
	require.Equal(t, 0.25, w.rows(samples)[0].Ratio(), "higher is better")
}

func TestOnlyOrdinaryCodeMakesContexts(t *testing.T) {
	for _, s := range []style{ordinary, tuned} {
		ctx, cancel := s.context()
		_, limited := ctx.Deadline()
		cancel()
		require.Equal(t, s == ordinary, limited)
	}
}
