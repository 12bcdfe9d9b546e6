package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWorkloads runs each workload once for every contender, small and within this
// process: the figures mean nothing.
func TestWorkloads(t *testing.T) {
	for _, w := range workloads(5000) {
		for _, c := range w.Contenders {
			t.Run(w.ID+", "+c, func(t *testing.T) {
				t.Parallel()
				var host string
				if w.Remote {
					addr, err := startHost(c)
					require.NoError(t, err)
					host = addr
				}
				got, err := w.Run(c, host)
				require.NoError(t, err)
				require.Len(t, got, len(w.Rows))
				for _, f := range w.Rows {
					require.Contains(t, got, f.Figure)
				}
			})
		}
	}
}
