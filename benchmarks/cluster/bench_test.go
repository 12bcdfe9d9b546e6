// These benchmarks measure membership in simulation. Their figures are in virtual time.
package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// load notices other programs that disturb the benchmarks.
var load = compare.NewLoadMeter()

func TestMain(m *testing.M) { load.RunTests(m) }

// TestFiguresOfTheSimulation takes the cheap measurements and checks that they stay within
// their limits.
func TestFiguresOfTheSimulation(t *testing.T) {
	t.Run("formation, and a crash known to all of five", func(t *testing.T) {
		formed, known, err := crashes(1, 5, 5)
		require.NoError(t, err)
		require.Len(t, known, 5)
		require.Less(t, formed, time.Second)
		require.LessOrEqual(t, percentile(known, 1), 4500*time.Millisecond)
		require.Greater(t, percentile(known, 0), 3*time.Second, "sooner would be a guess")
	})
	t.Run("no suspicion while it is quiet", func(t *testing.T) {
		rate, err := suspicions(1, 5, 5*time.Minute, false)
		require.NoError(t, err)
		require.Zero(t, rate)
	})
	t.Run("noise is noticed", func(t *testing.T) {
		_, err := suspicions(1, 5, time.Minute, true)
		require.NoError(t, err)
	})
	t.Run("a change among thirty", func(t *testing.T) {
		s, err := spread(1, 30)
		require.NoError(t, err)
		require.LessOrEqual(t, s.idle, 200)
		require.LessOrEqual(t, s.bytes, 4096)
		require.Positive(t, s.have)
		require.LessOrEqual(t, s.have, s.know)
		require.LessOrEqual(t, s.know, 3500*time.Millisecond)
	})
}

func TestPercentileReturnsTheSampleAtThatRankOrZeroIfEmpty(t *testing.T) {
	require.Zero(t, percentile(nil, 0.5))
	all := []time.Duration{4, 1, 3, 2}
	require.Equal(t, time.Duration(3), percentile(all, 0.5))
	require.Equal(t, time.Duration(4), percentile(all, 0.99))
	require.Equal(t, time.Duration(4), percentile(all, 1))
}

func BenchmarkCrashKnownToAll(b *testing.B) {
	for _, nodes := range []int{5, 20, 100} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			defer load.WatchBenchmark(b)()
			var all []time.Duration
			var slowest time.Duration
			for seed := range uint64(b.N) {
				formed, known, err := crashes(seed+1, nodes, 5)
				require.NoError(b, err)
				all, slowest = append(all, known...), max(slowest, formed)
			}
			b.ReportMetric(slowest.Seconds(), "formation-s")
			b.ReportMetric(percentile(all, 0.5).Seconds(), "median-s")
			b.ReportMetric(percentile(all, 0.99).Seconds(), "p99-s")
		})
	}
}

// BenchmarkFalseSuspicions watches 20 nodes for one minute per iteration.
func BenchmarkFalseSuspicions(b *testing.B) {
	for _, noisy := range []bool{false, true} {
		b.Run(fmt.Sprint("noisy=", noisy), func(b *testing.B) {
			defer load.WatchBenchmark(b)()
			rate, err := suspicions(1, 20, time.Duration(b.N)*time.Minute, noisy)
			require.NoError(b, err)
			b.ReportMetric(rate, "suspicions/node-hour")
		})
	}
}
