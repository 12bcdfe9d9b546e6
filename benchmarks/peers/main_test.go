package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/internal/testing/short"
)

func TestTroupesWorkloadsWithoutADatabaseRun(t *testing.T) {
	for _, w := range workloads() {
		if w.group.isStored() {
			continue
		}
		t.Run(w.id, func(t *testing.T) {
			t.Parallel()
			var out strings.Builder
			call := func(host string) error {
				orders := strings.NewReader(strings.Repeat(fmt.Sprintln(w.id, 10, w.rate), 2))
				return withNode(w.group, "caller", host, func(n *node) error { return n.takeSamples(w.group, host, orders, &out) })
			}
			if w.group.isLocal() {
				require.NoError(t, call(""))
			} else {
				require.NoError(t, withNode(w.group, "host", "", func(n *node) error { return call(n.Cluster().Self().Addr) }))
			}
			require.Regexp(t, `^ready\n({.*}\n){2}$`, out.String())
		})
	}
}

// tally is a counter that also counts the questions.
type tally struct {
	actor.Receiver[any]
	questions *atomic.Int64
}

func (c tally) Receive(ctx *actor.Context, msg any) {
	if _, ok := msg.(counter.Question); ok {
		c.questions.Add(1)
	}
	c.Receiver.Receive(ctx, msg)
}

func TestTheAskThenWorkloadMakesEveryAskAndReportsAFailure(t *testing.T) {
	require.NoError(t, withNode("L5", "caller", "", func(n *node) (err error) {
		var questions atomic.Int64
		n.counter, err = actor.SpawnTyped(n.System(), "tally", func() actor.Receiver[any] { return tally{counter.New(), &questions} })
		require.NoError(t, err)
		require.NoError(t, n.asksFromActor(100))
		require.EqualValues(t, 100, questions.Load())

		n.counter = actor.Ref[any]{}
		require.ErrorIs(t, n.asksFromActor(100), actor.ErrNoRecipient)
		return nil
	}))
}

func TestARollCallCountsTheEntitiesThatAreNew(t *testing.T) {
	var out strings.Builder
	require.NoError(t, withNode(gapGroup, "host", noSeed, func(host *node) error {
		seed := host.Cluster().Self().Addr
		orders := strings.NewReader("G 3 0\nG 5 0\n")
		return withNode(gapGroup, "caller", seed, func(n *node) error { return n.takeSamples(gapGroup, seed, orders, &out) })
	}))
	require.Equal(t, "ready\n{\"started\":3}\n{\"started\":2}\n", out.String())
}

func TestTheGoPeersRunTheirWorkloads(t *testing.T) {
	short.Skip(t, "it builds the peers' programs")
	dir := t.TempDir()
	for _, name := range slices.DeleteFunc(contendersOf(workloads()), func(name string) bool { return name == pekkoName || name == troupeName }) {
		peer, err := buildGoPeer(name, dir)
		require.NoError(t, err)
		for _, w := range workloads() {
			if !slices.Contains(w.goPeers, name) {
				continue
			}
			t.Run(name+", "+w.id, func(t *testing.T) {
				d := &deployment{program: peer}
				defer func() { require.NoError(t, d.stop()) }()
				require.NoError(t, d.start(w.group, "-"))
				w.operations = 10
				for range 2 {
					figures, err := d.runWorkload(w)
					require.NoError(t, err)
					require.NotEmpty(t, figures)
				}
			})
		}
	}
}

// samplesOf returns one sample for each time.
func samplesOf(figure string, seconds ...float64) (all []compare.Figures) {
	for _, s := range seconds {
		all = append(all, compare.Figures{"": 1, "p50": 1, "p99": 1, "p99.9": 1})
		all[len(all)-1][figure] = s
	}
	return all
}

func TestTheTableHasTheRangeOfThePairedRatios(t *testing.T) {
	w := workload{id: "X", what: "asks", unit: "ms", rate: 1}
	var out strings.Builder
	printTable(&out, w.rows(results{pekkoName: samplesOf("p99", 2, 8, 3), troupeName: samplesOf("p99", 1, 2, 6)}))
	require.Contains(t, out.String(), "| X | asks, p99 | ms | 2000 | 3000 |  |  | 2.0 (0.50 to 4.0) |  |\n")
}

func TestTroupeIsComparedWithTheBestVariantOfTheBetterPeer(t *testing.T) {
	samples := results{
		pekkoName: samplesOf("", 10e-6), troupeName: samplesOf("", 4e-6),
		protoDefault: samplesOf("", 8e-6), protoBounded: samplesOf("", 2e-6), hollywoodDefault: samplesOf("", 5e-6),
	}
	for unit, figures := range map[string]string{"µs": "4.00 | 10.0 | 2.00 (bounded) | 5.00", "k/s": "250 | 100 | 500 (bounded) | 200"} {
		m := measurement{workload{id: "L1", group: "L1", unit: unit, goPeers: []string{protoDefault, protoBounded, hollywoodDefault}}, samples}
		const ratios = " | 2.5 (2.5 to 2.5) | **0.50** (0.50 to 0.50) |\n"
		var out strings.Builder
		printTable(&out, m.rows(samples))
		printHeadlines(&out, []measurement{m}, 1)
		require.Contains(t, out.String(), figures+ratios)
		require.Contains(t, out.String(), "| local tells"+ratios)
	}
}

func TestAPayloadIsReportedInMegabytesAndWithoutPekko(t *testing.T) {
	all, err := compare.Chosen(workloads(), "B2", func(w workload) string { return w.id })
	require.NoError(t, err)
	rows := all[0].rows(results{troupeName: samplesOf("", 1e-3), protoDefault: samplesOf("", 3e-3), hollywoodDefault: samplesOf("", 2e-3)})
	var out strings.Builder
	printTable(&out, rows)
	require.Contains(t, out.String(), "| MB/s | 900 |  | 300 | 450 |  | 2.0 (2.0 to 2.0) |\n")
	require.NotContains(t, string(chart(rows)), "B2")
}

func TestTheProjectsReadmeHasTheRowsThatTheCommandPrints(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	for _, h := range headlines {
		require.True(t, slices.ContainsFunc(workloads(), func(w workload) bool { return w.id == h.id }), h.id)
		require.Contains(t, string(readme), "\n| "+h.label+" | ")
	}
}

func TestALongerBarIsFasterWhateverTheUnit(t *testing.T) {
	row := compare.Row{Contenders: []string{"Pekko", "Troupe"}, Samples: map[string][]float64{"Pekko": {10}, "Troupe": {20}}}
	require.Contains(t, string(chart([]compare.Row{row})), ">0.50<")
	row.Higher = true
	require.Contains(t, string(chart([]compare.Row{row})), ">2.00<")
}
