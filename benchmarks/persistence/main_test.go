package main

import (
	"math"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// load notices other programs that disturb the benchmarks.
var load = compare.NewLoadMeter()

func TestMain(m *testing.M) {
	if os.Getenv("TROUPE_POSTGRES") != "" {
		load.GivenServer = "TROUPE_POSTGRES"
	}
	os.Exit(load.RunTests(pgtest.Tests{M: m}))
}

// The sizes are too small for the figures to mean anything.
func TestEveryWorkloadRuns(t *testing.T) {
	for _, w := range workloads(5000) {
		t.Run(w.id+" "+w.on, func(t *testing.T) {
			o := options{dir: t.TempDir(), batch: 3}
			if w.on == database.Postgres {
				o.postgres = pgtest.Database(t)
			}
			for _, c := range contenders {
				got, err := o.run(w, c)
				require.NoError(t, err, c)
				require.NotEmpty(t, got, c)
				for name, v := range got {
					require.Contains(t, figureOrder, name, "it wouldn't be printed")
					require.False(t, math.IsNaN(v) || math.IsInf(v, 0), "%s, %s", c, name)
				}
			}
		})
	}
}

func TestTheOnlyFlagFiltersTheWorkloads(t *testing.T) {
	count := func(only string) (n int) {
		for _, w := range workloads(1) {
			if (options{Flags: compare.Flags{Only: only}}).wants(w) {
				n++
			}
		}
		return n
	}
	require.Equal(t, []int{4, 2, 2, 4}, []int{count(""), count("A"), count("sqlite"), count("A,S")})
}

func TestRowsCompareWithTheBareDriverIfItHasTheFigure(t *testing.T) {
	w := workload{id: "A", on: database.SQLite, what: "appends", unit: "k/s", higher: true}
	var b strings.Builder
	require.NoError(t, compare.Table(&b, append(
		w.rows("", map[string][]float64{bare: {20, 18, 22}, entities: {10}}),
		w.rows("batch", map[string][]float64{entities: {400}})...)))
	lines := strings.Split(b.String(), "\n")
	require.Equal(t, "A sqlite appends bare 20 ±10 % entities 10 ±0 % k/s 0.50", strings.Join(strings.Fields(lines[1]), " "))
	require.Equal(t, "A sqlite appends, batch entities 400 ±0 % writes", strings.Join(strings.Fields(lines[2]), " "))
}
