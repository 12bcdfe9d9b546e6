package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func TestTroupesWorkloadsWithoutADatabaseRun(t *testing.T) {
	for _, w := range workloads() {
		if w.isStored() {
			continue
		}
		t.Run(w.id, func(t *testing.T) {
			t.Parallel()
			call := func(host string) error {
				return withNode(w, "caller", host, func(n *node) error { return n.operations(w.id, host)(10) })
			}
			if w.isLocal() {
				require.NoError(t, call(""))
			} else {
				require.NoError(t, withNode(w, "host", "", func(n *node) error { return call(n.Cluster().Self().Addr) }))
			}
		})
	}
}

func TestALongerBarIsFasterWhateverTheUnit(t *testing.T) {
	row := compare.Row{Contenders: []string{"Pekko", "Troupe"}, Samples: map[string][]float64{"Pekko": {10}, "Troupe": {20}}}
	require.Contains(t, string(chart([]compare.Row{row})), ">0.50<")
	row.Higher = true
	require.Contains(t, string(chart([]compare.Row{row})), ">2.00<")
}
