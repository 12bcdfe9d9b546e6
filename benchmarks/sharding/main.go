// Command sharding compares sharded entities with plain actors. It measures local and remote asks,
// the rate of starts, and memory use. The README of the benchmarks explains the method.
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

	to    string // address of the host to join; set only in child processes
	serve bool
}

func main() {
	var o options
	o.Define("comma-separated ids of the workloads to run")
	flag.StringVar(&o.to, "to", "", "internal: the address of the host")
	flag.BoolVar(&o.serve, "serve", false, "internal: be the host")
	os.Exit(o.Main("sharding", o.do))
}

func (o *options) do() error {
	if o.serve {
		addr, err := startHost()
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
		f, err := all[0].run(setting{contender: contender, hosts: compare.Addrs(o.to)})
		if err != nil {
			return err
		}
		return compare.Report(f)
	}
	rows, err := compare.Measure(all, id, o.rows)
	if err != nil {
		return err
	}
	return compare.Table(os.Stdout, rows)
}

func (o options) rows(w workload) (rows []compare.Row, err error) {
	contenders := []string{actors, entities}
	samples, err := compare.InTurn(o.Runs, contenders, func(c string) (figures, error) {
		return compare.RunWithHosts(w.hosts, nil, "-scale", fmt.Sprint(o.Scale), "-only", w.id, "-one", w.id+","+c)
	})
	for _, f := range w.figures {
		rows = append(rows, compare.Row{
			ID: w.id, What: f.what, Unit: f.unit, Higher: f.higher, Target: f.target, Absolute: f.absolute,
			Contenders: contenders, Samples: samples[f.name],
		})
	}
	return rows, err
}
