package main

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
)

// group identifies a set of workloads that run in the same processes, and therefore share the JVM's
// warm-up.
type group string

func (g group) isLocal() bool  { return g[0] == 'L' || g.isSavina() }
func (g group) isSavina() bool { return strings.HasPrefix(string(g), savinaPrefix) }
func (g group) isStored() bool { return g == "P" }

// workload describes one benchmark that runs on Troupe and at least one other runtime.
type workload struct {
	id         string
	group      group
	what, unit string
	operations int // number of operations in one sample, or the size of a Savina workload
	// rate is the number of operations to start per second, whether or not earlier ones have
	// finished (an open loop). If it is 0, each operation waits for the previous one (a closed
	// loop).
	rate int
	// goPeers lists the other runtimes for Go that take part, with each variant that may suit the
	// workload best.
	goPeers []string
}

// scaled returns w with its operations divided by scale.
func (w workload) scaled(scale int) workload {
	w.operations = max(w.operations/scale, 1)
	return w
}

// workloads returns the workloads other than those of the Savina suite. Within a group, the fixed-rate workload
// runs first, because it leaves spare CPU time for the JVM's JIT compilers.
func workloads() []workload {
	var (
		defaults = []string{protoDefault, hollywoodDefault}
		grains   = []string{protoDefault}
		oneWay   = []string{protoDefault, protoLockFree, protoBounded, hollywoodDefault, hollywoodLarge}
	)
	all := []workload{
		{"L1", "L1", "local tells", "M/s", 5_000_000, 0, oneWay},
		{"L4", "L4", "round trip between two actors", "ns", 500_000, 0, []string{protoDefault, protoLockFree, hollywoodDefault}},
		{"L6", "L6", "spawn and first message", "ns", 100_000, 0, []string{protoDefault, protoLockFree, hollywoodSmall}},
		{"L5w", "L5", "blocking local ask", "ns", 200_000, 0, defaults},
		{"L5", "L5", "L5w with `context.WithTimeout`", "ns", 200_000, 0, defaults},
		{bareChannelID, "L5", "a bare channel with that context, without Troupe", "ns", 200_000, 0, nil},
		{"L5t", "L5", "local ask with `AskThen`", "ns", 200_000, 0, nil},
		{"L5cw", "L5", "L5w from 64 goroutines", "M/s", 300_000, 0, defaults},
		{"R1", "R1", "remote tells", "M/s", 300_000, 0, []string{protoDefault, protoBounded, hollywoodDefault, hollywoodLarge}},
		{"R3w", "R3", "remote asks from 64 goroutines", "k/s", 50_000, 0, defaults},
		{"C2o", contender.EntityGroup, "2,000 asks of remote entities a second", "ms", 10_000, 2000, grains},
		{"C2", contender.EntityGroup, "ask of a remote entity", "µs", 5000, 0, grains},
		{"C2cw", contender.EntityGroup, "asks of remote entities from 64 goroutines", "k/s", 40_000, 0, grains},
		{"Po", "P", "1,000 stored commands a second", "ms", 5000, 1000, nil},
		{"P", "P", "stored commands from 256 callers", "k/s", 30_000, 0, nil},
		{"Pc", "P", "P with new entities", "k/s", 10_000, 0, nil},
	}
	for _, p := range contender.Payloads() {
		all = append(all, workload{p.ID, contender.PayloadGroup, p.What, "MB/s", p.Asks, 0, defaults})
	}
	return all
}

// payloadBytes returns the size of the payload of one operation, or 0 if w has no large payloads.
func (w workload) payloadBytes() int {
	for _, p := range contender.Payloads() {
		if p.ID == w.id {
			return p.Bytes
		}
	}
	return 0
}

// contenders returns the names of the programs that run w, in the order of their turns.
func (w workload) contenders() []string {
	if w.group == contender.PayloadGroup { // Pekko's program lacks these workloads
		return append([]string{troupeName}, w.goPeers...)
	}
	return append([]string{pekkoName, troupeName}, w.goPeers...)
}

// contendersOf returns the names of the programs that run any of the given workloads.
func contendersOf(all []workload) (names []string) {
	for _, w := range all {
		names = append(names, w.contenders()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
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

// results holds the samples of one workload, in seconds, keyed by the name of the contender.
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
			ID: w.id, What: strings.TrimSuffix(w.what+", "+figure, ", "), Unit: w.unit, Figure: figure, Higher: strings.HasSuffix(w.unit, "/s"),
			Contenders: w.contenders(), Samples: map[string][]float64{},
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
	return map[string]float64{
		"ns": seconds * 1e9, "µs": seconds * 1e6, "ms": seconds * 1e3,
		"k/s": 1e-3 / seconds, "M/s": 1e-6 / seconds, "MB/s": 1e-6 * float64(w.payloadBytes()) / seconds,
	}[w.unit]
}
