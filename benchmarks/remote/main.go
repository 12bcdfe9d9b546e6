// Command remote measures message passing between two processes on one machine. The workloads
// R1 to R3 compare Troupe with length-prefixed frames over a bare TCP connection. The build tag
// protoactor adds X1 to X3, which compare Troupe with Proto.Actor. The README of the benchmarks
// explains the method.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

type options struct {
	compare.Flags

	to, serve string // internal flags of child processes: the address to dial, and the server to run
}

func main() {
	var o options
	o.Define("comma-separated ids of the workloads to run")
	flag.StringVar(&o.to, "to", "", "internal: the address of the other process")
	flag.StringVar(&o.serve, "serve", "", "internal: be the other process of this contender")
	os.Exit(o.Main("remote", o.do))
}

func (o *options) do() error {
	if o.serve != "" {
		addr, err := serve(o.serve)
		if err == nil {
			compare.Serve(addr)
		}
		return err
	}
	id := func(w workload) string { return w.id }
	all, err := compare.Chosen(workloads(sizes(o.Scale)), o.Only, id)
	if err != nil {
		return err
	}
	if o.One != "" {
		_, contender, _ := strings.Cut(o.One, ",")
		figure, err := all[0].run(contender, o.to)
		if err != nil {
			return err
		}
		return compare.Report(compare.Figures{"": figure})
	}
	rows, err := compare.Measure(all, id, o.rows)
	if err != nil {
		return err
	}
	return compare.Table(os.Stdout, rows)
}

// rows measures w on Troupe and on the implementation that it is compared with, and returns the row
// for the results table. Each run uses a new server process and a new client process.
func (o *options) rows(w workload) ([]compare.Row, error) {
	contenders := []string{w.base, product}
	samples, err := compare.InTurn(o.Runs, contenders, func(name string) (compare.Figures, error) {
		addr, stop, err := compare.Start(nil, "-serve", name)
		if err != nil {
			return nil, err
		}
		defer stop()
		return compare.Run(nil, "-scale", fmt.Sprint(o.Scale), "-only", w.id, "-one", w.id+","+name, "-to", addr)
	})
	row := compare.Row{ID: w.id, What: w.what, Unit: w.unit, Higher: w.higher, Target: w.target, Contenders: contenders, Samples: samples[""]}
	return []compare.Row{row}, err
}
