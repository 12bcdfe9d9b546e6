package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// speeds returns Troupe's speed divided by that of the contender other, for each pair of samples in
// r. A value above 1 means that Troupe was faster, whether r holds rates or durations.
func speeds(r compare.Row, other string) (all []float64) {
	for i, theirs := range r.Samples[other] {
		ratio := r.Samples[troupeName][i] / theirs
		if !r.Higher {
			ratio = 1 / ratio
		}
		all = append(all, ratio)
	}
	return all
}

func median(samples []float64) float64 {
	mid, _ := compare.Median(samples)
	return mid
}

// best returns the contender with the best median in r, among all variants of the given runtimes.
// It returns "" if r has none of them.
func best(r compare.Row, runtimes ...string) (name string) {
	for _, c := range r.Contenders {
		if runtime, _ := splitVariant(c); !slices.Contains(runtimes, runtime) {
			continue
		}
		if name == "" || r.Higher == (median(r.Samples[c]) > median(r.Samples[name])) {
			name = c
		}
	}
	return name
}

// significant formats v with the given number of significant digits, and without an exponent.
func significant(v float64, digits int) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', digits-1, 64), 64) // the text is valid
	return strconv.FormatFloat(rounded, 'f', max(0, digits-1-int(math.Floor(math.Log10(rounded)))), 64)
}

// rangeCell formats a ratio of speeds, which is bold if Troupe has lost, and the range of all.
func rangeCell(ratio float64, all []float64) string {
	text := significant(ratio, 2)
	if strings.HasPrefix(text, "0") {
		text = "**" + text + "**"
	}
	return fmt.Sprintf("%s (%s to %s)", text, significant(slices.Min(all), 2), significant(slices.Max(all), 2))
}

// ratioCell returns the median and the range of ratios, or "" if there are none.
func ratioCell(ratios []float64) string {
	if len(ratios) == 0 {
		return ""
	}
	return rangeCell(median(ratios), ratios)
}

// figureCell returns the median of a runtime's best variant, or "" if the runtime isn't in r.
func figureCell(r compare.Row, runtime string) string {
	name := best(r, runtime)
	if name == "" {
		return ""
	}
	text := significant(median(r.Samples[name]), 3)
	if _, variant := splitVariant(name); variant != "" && variant != "default" {
		text += " (" + variant + ")"
	}
	return text
}

func printRow(to io.Writer, cells ...string) { fmt.Fprintln(to, "|", strings.Join(cells, " | "), "|") }

func printHead(to io.Writer, cells ...string) {
	printRow(to, cells...)
	fmt.Fprintln(to, strings.Repeat("|---", len(cells))+"|")
}

// printTable prints a Markdown table with the median of each runtime, and Troupe's speed as a
// multiple of Pekko's and of the better Go peer's.
func printTable(to io.Writer, rows []compare.Row) {
	printHead(to, "ID", "Workload", "Unit", troupeName, pekkoName, protoActorName, hollywoodName, "Times Pekko", "Times the better Go peer")
	for _, r := range rows {
		printRow(to, r.ID, r.What, r.Unit, figureCell(r, troupeName), figureCell(r, pekkoName), figureCell(r, protoActorName), figureCell(r, hollywoodName),
			ratioCell(speeds(r, pekkoName)), ratioCell(speeds(r, best(r, goPeers...))))
	}
}

// headlines lists the rows of the table in the project's README: a workload's id, its figure, and
// the row's label.
var headlines = []struct{ id, figure, label string }{
	{"L1", "", "local tells"},
	{"L4", "", "a round trip between two actors"},
	{"L6", "", "spawning an actor, and its first message"},
	{"R1", "", "remote tells"},
	{"R3w", "", "remote asks from 64 goroutines"},
	{"B2", "", "a remote ask with 900 kB"},
	{"C2cw", "", "asks of remote entities from 64 goroutines"},
	{"P", "", "stored commands"},
	{"Po", "p99", "stored commands at a fixed rate, p99 latency"},
	{"L5t", "", "a local ask with `AskThen`"},
	{"L5w", "", "a blocking local ask"},
	{"L5", "", "the same with its own `context.WithTimeout`"},
	{"L5cw", "", "blocking local asks from 64 goroutines"},
}

// printHeadlines prints the table of the project's README, with those of its rows that were
// measured. Each run has contributed samplesPerRun samples.
func printHeadlines(to io.Writer, all []measurement, samplesPerRun int) {
	printHead(to, "Workload", pekkoName, "The better Go peer")
	rows := rowsOf(all)
	for _, h := range headlines {
		if i := slices.IndexFunc(rows, func(r compare.Row) bool { return r.ID == h.id && r.Figure == h.figure }); i >= 0 {
			printRow(to, h.label, ratioCell(speeds(rows[i], pekkoName)), ratioCell(speeds(rows[i], best(rows[i], goPeers...))))
		}
	}
	_, suite := splitSavina(all)
	if rows := withoutBarber(rowsOf(suite)); len(rows) > 0 {
		printRow(to, fmt.Sprintf("%d workloads of the Savina suite, geometric mean", len(rows)), meanCell(rows, samplesPerRun), "")
	}
}
