// Command local measures message passing inside one process, compared with raw goroutines. With the
// build tag protoactor, the workloads also run on Proto.Actor. The README of the benchmarks
// explains the method.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

type options struct{ compare.Flags }

func main() {
	var o options
	o.Define("comma-separated workloads to run, such as L1,L5")
	os.Exit(o.Main("local", o.do))
}

func (o *options) do() error {
	all := workloads(o.Scale)
	if o.One != "" {
		id, contender, _ := strings.Cut(o.One, ",")
		i := slices.IndexFunc(all, func(w workload) bool { return w.id == id })
		if i < 0 {
			return fmt.Errorf("-one %q: there is no such workload", o.One)
		}
		return compare.Report(all[i].run(contender))
	}
	all, err := compare.Chosen(all, o.Only, workload.family)
	if err != nil {
		return err
	}
	rows, err := compare.Measure(all, func(w workload) string { return w.id }, o.measure)
	if err != nil {
		return err
	}
	return compare.Table(os.Stdout, rows)
}

func (o *options) measure(w workload) ([]compare.Row, error) {
	samples, err := compare.InTurn(o.Runs, w.contenders, func(c string) (figures, error) {
		return compare.Run(nil, "-scale", fmt.Sprint(o.Scale), "-one", w.id+","+c)
	})
	return w.rows(samples[""]), err
}

// rows returns table rows that compare Troupe with the better of the two plain-goroutine baselines,
// and with each other actor runtime.
func (w workload) rows(samples map[string][]float64) (rows []compare.Row) {
	r := compare.Row{ID: w.id, What: w.what, Unit: w.unit, Higher: w.higher, Target: w.target, Samples: samples}
	ofChannels, _ := compare.Median(samples[channels])
	ofQueue, _ := compare.Median(samples[queue])
	better := channels
	if w.higher == (ofQueue > ofChannels) {
		better = queue
	}
	for _, base := range append([]string{better}, otherRuntimes()...) {
		r.Contenders = []string{base, product}
		rows = append(rows, r)
		r.Target = 0 // only the comparison with the baseline has a target
	}
	return rows
}
