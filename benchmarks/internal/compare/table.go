package compare

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
)

// Row is one figure of one workload.
type Row struct {
	// ID and What say what was measured, and Unit in which unit.
	ID, What, Unit string
	// Higher says that higher figures are better.
	Higher bool
	// Target is what the ratio has to reach, or the figure itself if there is only one
	// contender or Absolute is set. 0 means that there is no target.
	Target   float64
	Absolute bool
	// Contenders are the base and what is compared with it, or just one.
	Contenders []string
	// Samples are the figures of all runs, by contender.
	Samples map[string][]float64
}

// Ratio returns the median of the second contender divided by that of the first; 0 if
// there is no second.
func (r Row) Ratio() float64 {
	if len(r.Contenders) < 2 {
		return 0
	}
	base, _ := Median(r.Samples[r.Contenders[0]])
	mid, _ := Median(r.Samples[r.Contenders[1]])
	return mid / cmp.Or(base, 1)
}

func (r Row) cell(contender string) string {
	mid, spread := Median(r.Samples[contender])
	return fmt.Sprintf("%s %s ±%.0f %%", contender, significant(mid), spread/2)
}

// significant returns a figure with four significant digits, or with all digits before the point.
func significant(v float64) string {
	if v >= 1000 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.4g", v)
}

func (r Row) target() string {
	sign, unit := "≤", ""
	if r.Higher {
		sign = "≥"
	}
	if r.Absolute {
		unit = " " + r.Unit
	}
	if r.Target == 0 {
		return "–"
	}
	return fmt.Sprintf("%s %g%s", sign, r.Target, unit)
}

// Table prints the rows.
func Table(to io.Writer, rows []Row) error {
	out := tabwriter.NewWriter(to, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, "id\twhat\tbase\tmeasured\tunit\tof the base\ttarget\t")
	for _, r := range rows {
		base, ratio := "", ""
		if len(r.Contenders) > 1 {
			base, ratio = r.cell(r.Contenders[0]), fmt.Sprintf("%.2f", r.Ratio())
		}
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t\n", r.ID, r.What, base, r.cell(r.Contenders[len(r.Contenders)-1]), r.Unit, ratio,
			r.target())
	}
	return out.Flush()
}
