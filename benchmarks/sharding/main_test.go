package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWorkloads runs each workload once for every contender, small and within this
// process: the figures mean nothing.
func TestWorkloads(t *testing.T) {
	for _, w := range workloads(5000) {
		if w.id[0] == 'K' {
			continue // it kills a process
		}
		for _, c := range w.contenders {
			t.Run(w.id+", "+c, func(t *testing.T) {
				t.Parallel()
				set := setting{contender: c}
				for range w.hosts {
					n, err := startHost(set.hosts)
					require.NoError(t, err)
					set.hosts = append(set.hosts, n.cluster.Self().Addr)
				}
				got, err := w.run(set)
				require.NoError(t, err)
				require.Len(t, got, len(w.figures))
				for _, f := range w.figures {
					require.Contains(t, got, f.name)
				}
			})
		}
	}
}

func TestChosen(t *testing.T) {
	some, err := chosen(workloads(1), "S,A1")
	require.NoError(t, err)
	require.Len(t, some, 2)
	require.Equal(t, "A1", some[1].id)
	_, err = chosen(workloads(1), "A1,A77")
	require.ErrorContains(t, err, `no workload "A77"`)
}
