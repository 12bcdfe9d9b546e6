package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/benchmarks/peers/savina"
)

const (
	// savinaPrefix and a workload's name form its group. Each Savina workload thus has its own
	// processes, and the JVM compiles Pekko for that workload alone. It must match Workloads.java.
	savinaPrefix = "savina/"
	// retriesFigure is the key of [savina.Sample.Retries] among the figures of a sample.
	retriesFigure = "retries"
	// barber is the workload that the mean leaves out. Its time depends on how often customers
	// are turned away, which differs between the runtimes by orders of magnitude.
	barber = "barber"
)

// savinaWorkloads returns the workloads of the Savina suite, and describes their sizes as divided
// by scale.
func savinaWorkloads(scale int) (all []workload) {
	for _, s := range savina.Workloads() {
		w := workload{id: s.Name, group: group(savinaPrefix + s.Name), unit: "ms", operations: s.Size}
		w.what = fmt.Sprint(w.scaled(scale).operations, " ", s.Counts)
		all = append(all, w)
	}
	return all
}

// savinaWarmUp returns how long Pekko runs the named workload before its first sample, where usual
// is the value of -warm.
func savinaWarmUp(name string, usual time.Duration) time.Duration {
	if name == "fibonacci" || name == "cobweb" {
		return 3 * usual // In these two, the JIT compilers were still busy after 18 s.
	}
	return usual
}

// takeSavinaSamples is the main loop of a process that runs Savina workloads on Troupe. Like
// Pekko's, it has a local actor system with default settings, which only logs errors.
func takeSavinaSamples(in io.Reader, out io.Writer) error {
	sys, err := system.New(actor.Config{}, zerolog.ErrorLevel)
	if err != nil {
		return err
	}
	all := contender.Workloads{}
	for _, w := range savina.Workloads() {
		all[w.Name] = func(size contender.Size) (compare.Figures, error) {
			sample, err := w.Run(sys, size.Operations)
			return compare.Figures{"": sample.Elapsed.Seconds(), retriesFigure: float64(sample.Retries)}, err
		}
	}
	return errors.Join(all.Serve(in, out), sys.Stop(context.Background()))
}

// splitSavina separates the measurements of the Savina suite from the others.
func splitSavina(all []measurement) (others, suite []measurement) {
	for _, m := range all {
		if m.group.isSavina() {
			suite = append(suite, m)
		} else {
			others = append(others, m)
		}
	}
	return others, suite
}

func withoutBarber(rows []compare.Row) []compare.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r compare.Row) bool { return r.ID == barber })
}

// printSavina prints the table of the Savina suite with the mean of its speed ratios, and then the
// retries of the workloads that have any. Each run has contributed samplesPerRun samples.
func printSavina(to io.Writer, all []measurement, samplesPerRun int) {
	rows := rowsOf(all)
	printHead(to, "Workload", "Size", "Troupe, ms", "Pekko, ms", "Times Pekko")
	for _, r := range rows {
		printRow(to, r.ID, r.What, figureCell(r, troupeName), figureCell(r, pekkoName), ratioCell(speeds(r, pekkoName)))
	}
	if others := withoutBarber(rows); len(others) > 0 {
		printRow(to, "geometric mean without barber", "", "", "", meanCell(others, samplesPerRun))
	}
	fmt.Fprintln(to)
	meanings := map[string]string{barber: "customers turned away", "philosophers": "forks refused", "banking": "messages stashed"}
	for _, m := range all {
		if meaning, ok := meanings[m.id]; ok {
			fmt.Fprintf(to, "retries of %s (%s): Troupe %s, Pekko %s\n", m.id, meaning,
				describeRetries(m.samples[troupeName]), describeRetries(m.samples[pekkoName]))
		}
	}
}

// meanCell returns the geometric mean of the rows' median speed ratios, and the range of that mean
// when it is computed for each run separately.
func meanCell(rows []compare.Row, samplesPerRun int) string {
	var ratios []float64        // ratios[i] is the median ratio of rows[i]
	var ratiosByRun [][]float64 // ratiosByRun[run][i] is the same for the samples of one run
	for _, r := range rows {
		ratios = append(ratios, median(speeds(r, pekkoName)))
		for run, samples := range slices.Collect(slices.Chunk(speeds(r, pekkoName), samplesPerRun)) {
			if run == len(ratiosByRun) {
				ratiosByRun = append(ratiosByRun, nil)
			}
			ratiosByRun[run] = append(ratiosByRun[run], median(samples))
		}
	}
	var means []float64
	for _, ofRun := range ratiosByRun {
		means = append(means, geometricMean(ofRun))
	}
	return rangeCell(geometricMean(ratios), means)
}

// geometricMean is the right mean for ratios, because twice as fast and half as fast cancel out.
func geometricMean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}

// describeRetries returns the median and the range of the retries in samples.
func describeRetries(samples []compare.Figures) string {
	var retries []float64
	for _, s := range samples {
		retries = append(retries, s[retriesFigure])
	}
	return fmt.Sprintf("%.0f (%.0f to %.0f)", median(retries), slices.Min(retries), slices.Max(retries))
}
