package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEveryWorkloadRuns uses few messages. None may be lost, and each question must be answered.
func TestEveryWorkloadRuns(t *testing.T) {
	for _, w := range workloads(1000) {
		for _, contender := range []string{w.base, product} {
			t.Run(w.id+", "+contender, func(t *testing.T) {
				addr, err := serve(contender)
				require.NoError(t, err)
				figure, err := w.run(contender, addr)
				require.NoError(t, err)
				require.Positive(t, figure)
			})
		}
	}
}
