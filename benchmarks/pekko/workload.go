package main

import (
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// group identifies a set of workloads that run in the same processes, and therefore share the JVM's
// warm-up.
type group string

func (g group) isLocal() bool  { return g[0] == 'L' || g.isSavina() }
func (g group) isSavina() bool { return strings.HasPrefix(string(g), savinaPrefix) }
func (g group) isStored() bool { return g == "P" }

// workload describes one benchmark that runs on both Troupe and Pekko.
type workload struct {
	id         string
	group      group
	what, unit string
	operations int // number of operations in one sample, or the size of a Savina workload
	// rate is the number of operations to start per second, whether or not earlier ones have
	// finished (an open loop). If it is 0, each operation waits for the previous one (a closed
	// loop).
	rate int
}

// scaled returns w with its operations divided by scale.
func (w workload) scaled(scale int) workload {
	w.operations = max(w.operations/scale, 1)
	return w
}

// workloads returns the workloads that run without -savina. Within a group, the fixed-rate workload
// runs first, because it leaves spare CPU time for the JVM's JIT compilers.
func workloads() []workload {
	return []workload{
		{"L1", "L1", "local tells", "M/s", 10_000_000, 0},
		{"L4", "L4", "round trip between two actors", "ns", 1_000_000, 0},
		{"L5", "L5", "local ask", "ns", 300_000, 0},
		{bareChannelID, "L5", "NOT TROUPE: a bare Go channel with the context of L5", "ns", 300_000, 0},
		{"L5t", "L5", "local ask with AskThen", "ns", 300_000, 0},
		{"R1", "R1", "tells to another node", "M/s", 300_000, 0},
		{"C2o", "C2", "ask of a remote entity at 2,000/s", "ms", 10_000, 2000},
		{"C2", "C2", "ask of an entity on another node", "µs", 5000, 0},
		{"Po", "P", "stored command at 1,000/s", "ms", 5000, 1000},
		{"P", "P", "stored commands, running entities", "k/s", 30_000, 0},
		{"Pc", "P", "stored commands, starting entities", "k/s", 10_000, 0},
	}
}

// byGroup splits all into slices of consecutive workloads that have the same group.
func byGroup(all []workload) (groups [][]workload) {
	for i, w := range all {
		if i == 0 || all[i-1].group != w.group {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], w)
	}
	return groups
}

// results holds the samples of one workload, in seconds, keyed by the name of the runtime.
type results map[string][]compare.Figures

// measurement is a workload with its samples from all runs, in the order in which they were taken.
type measurement struct {
	workload
	samples results
}

// rowsOf returns the table rows of all measurements.
func rowsOf(all []measurement) (rows []compare.Row) {
	for _, m := range all {
		rows = append(rows, m.rows(m.samples)...)
	}
	return rows
}

// rows converts the samples in got to table rows: one for each latency percentile if w runs at a
// fixed rate, and a single row otherwise.
func (w workload) rows(got results) (rows []compare.Row) {
	figures := []string{""}
	if w.rate > 0 {
		figures = []string{"p50", "p99", "p99.9"}
	}
	for _, figure := range figures {
		r := compare.Row{
			ID: w.id, What: strings.TrimSuffix(w.what+", "+figure, ", "), Unit: w.unit, Higher: strings.HasSuffix(w.unit, "/s"),
			Contenders: []string{pekkoName, troupeName}, Samples: map[string][]float64{},
		}
		for _, name := range r.Contenders {
			for _, sample := range got[name] {
				r.Samples[name] = append(r.Samples[name], w.inUnit(sample[figure]))
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// inUnit converts the seconds for one operation to the workload's unit.
func (w workload) inUnit(seconds float64) float64 {
	return map[string]float64{"ns": seconds * 1e9, "µs": seconds * 1e6, "ms": seconds * 1e3, "k/s": 1e-3 / seconds, "M/s": 1e-6 / seconds}[w.unit]
}
