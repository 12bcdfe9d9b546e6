package main

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// BenchmarkManySavedEntities measures how long one node takes to stop with many unsaved states, and how long the
// next one takes to load, change and save them all. Both use a PostgreSQL server that commits durably.
func BenchmarkManySavedEntities(b *testing.B) {
	const entities, callers = 100_000, 500
	server, err := pgtest.Start(pgtest.Options{Durable: true})
	require.NoError(b, err)
	defer server.Stop()
	var stops, starts time.Duration
	for run := 0; b.Loop(); run++ {
		id := func(i int) string { return strconv.Itoa(run*entities + i) }
		s := setup{workload: workloads()[0], contender: saved, isHost: true, database: server.URL("postgres"), saveEvery: time.Hour}
		n, err := startNode(s)
		require.NoError(b, err)
		_, err = compare.Each(entities, callers, func(i int) error {
			_, err := ask(n.sharding.Ref(id(i)))
			n.sharding.Ref(id(i)).Tell(change{}) // no answer waits for this change, so only the stop saves it
			return err
		})
		require.NoError(b, err)
		began := time.Now()
		require.NoError(b, n.stop())
		stops += time.Since(began)

		n, err = startNode(s)
		require.NoError(b, err)
		took, err := compare.Each(entities, callers, func(i int) error {
			changes, err := ask(n.sharding.Ref(id(i)))
			if err == nil && changes != 3 {
				return fmt.Errorf("entity %s has counted %d changes instead of 3", id(i), changes)
			}
			return err
		})
		require.NoError(b, err)
		starts += took
		require.NoError(b, n.stop())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(stops.Seconds()/float64(b.N), "s/stop")
	b.ReportMetric(starts.Seconds()/float64(b.N), "s/start")
}
