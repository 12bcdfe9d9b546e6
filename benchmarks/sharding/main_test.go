package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWorkloads runs each workload once for every contender, small and within this
// process: the figures mean nothing.
func TestWorkloads(t *testing.T) {
	for _, w := range workloads(5000) {
		for _, c := range []string{actors, entities} {
			t.Run(w.id+", "+c, func(t *testing.T) {
				t.Parallel()
				set := setting{contender: c}
				for range w.hosts {
					addr, err := startHost()
					require.NoError(t, err)
					set.hosts = append(set.hosts, addr)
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
