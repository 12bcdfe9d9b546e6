package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// speeds returns Troupe's speed divided by Pekko's, for each pair of samples in r. A value above 1
// means that Troupe was faster, whether r holds rates or durations.
func speeds(r compare.Row) (all []float64) {
	for i, ours := range r.Samples[troupeName] {
		ratio := ours / r.Samples[pekkoName][i]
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

// table prints the medians of both contenders, and the median and the range of their ratio.
func table(to io.Writer, rows []compare.Row) error {
	out := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "id\twhat\tTroupe\tPekko\tunit\ttimes as fast\trange")
	for _, r := range rows {
		ratios := speeds(r)
		fmt.Fprintf(out, "%s\t%s\t%.4g\t%.4g\t%s\t%.2f\t%.2f to %.2f\n", r.ID, r.What, median(r.Samples[troupeName]), median(r.Samples[pekkoName]), r.Unit,
			median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
	return out.Flush()
}
