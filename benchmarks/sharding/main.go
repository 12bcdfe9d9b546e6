// Command sharding measures entities beside plain actors: asks on the same node and on another node,
// activations and memory. It also measures how long failover takes after a host was killed. The
// README of the benchmarks explains the method.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

type options struct {
	compare.Flags

	to    string // for the processes that this one starts
	serve bool
}

func main() {
	var o options
	o.Define("comma-separated ids of the workloads to run")
	flag.StringVar(&o.to, "to", "", "internal: the addresses of the hosts")
	flag.BoolVar(&o.serve, "serve", false, "internal: be a host")
	os.Exit(o.Main("sharding", o.do))
}

func (o *options) do() error {
	if o.serve {
		return host(compare.Addrs(o.to))
	}
	all, err := chosen(workloads(sizes(o.Scale)), o.Only)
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
	rows, err := compare.Measure(all, idOf, o.rows)
	if err != nil {
		return err
	}
	return compare.Table(os.Stdout, rows)
}

func idOf(w workload) string { return w.id }

func chosen(all []workload, only string) ([]workload, error) {
	return compare.Chosen(all, only, idOf)
}

func (o options) rows(w workload) (rows []compare.Row, err error) {
	samples, err := compare.InTurn(o.Runs, w.contenders, func(c string) (figures, error) { return o.sample(w, c) })
	if err != nil {
		return nil, err
	}
	for _, f := range w.figures {
		rows = append(rows, w.row(f, samples[f.name]))
		if f.slowest {
			slowest := map[string][]float64{}
			for contender, all := range samples[f.name] {
				slowest[contender] = []float64{slices.Max(all)}
			}
			f.what = fmt.Sprintf("the slowest of %d", o.Runs)
			rows = append(rows, w.row(f, slowest))
		}
	}
	return rows, nil
}

// sample runs one workload once. Its hosts and the process that measures are a cluster.
func (o options) sample(w workload, contender string) (figures, error) {
	env := compare.Processors(w.half || contender == onHalf)
	if variable := w.leases[contender]; variable != "" {
		dir, err := os.MkdirTemp("", "leases")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		env = append(env, variable+"="+dir)
	}
	return compare.RunWithHosts(w.hosts, env, "-scale", fmt.Sprint(o.Scale), "-only", w.id, "-one", w.id+","+contender)
}
