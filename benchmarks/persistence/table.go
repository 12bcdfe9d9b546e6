package main

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// row is one figure of one workload.
type row struct {
	workload
	figure  string
	samples map[string][]float64 // by contender
}

// figureOrder is the order of the figures of a workload.
var figureOrder = []string{"", "batch", "p50", "p99", "max", "heap"}

func (r row) cell(contender string) string {
	if len(r.samples[contender]) == 0 {
		return "–"
	}
	mid, spread := compare.Median(r.samples[contender])
	return fmt.Sprintf("%.4g ±%.0f %%", mid, spread/2)
}

// ratio returns the median of the entities divided by that of their base; 0 without a base.
func (r row) ratio() float64 {
	if len(r.samples[bare]) == 0 || len(r.samples[entities]) == 0 {
		return 0
	}
	base, _ := compare.Median(r.samples[bare])
	mid, _ := compare.Median(r.samples[entities])
	return mid / cmp.Or(base, 1)
}

// table prints all rows.
func table(to io.Writer, rows []row) error {
	out := tabwriter.NewWriter(to, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, "id\ton\twhat\tbare\tjournal\tentities\tunit\tof bare\ttarget\t")
	for _, r := range rows {
		what, unit, ratio, target := r.what, r.unit, "", ""
		if r.figure != "" {
			what += ", " + r.figure
		}
		if r.figure == "batch" {
			unit = "writes"
		} else if r.figure == "heap" {
			unit = "MB"
		} else if v := r.ratio(); v > 0 {
			ratio = fmt.Sprintf("%.2f", v)
		}
		if r.figure == r.targetOf {
			target = r.target
		}
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t\n", r.id, r.on, what,
			r.cell(bare), r.cell(journal), r.cell(entities), unit, ratio, target)
	}
	return out.Flush()
}
