// Command data measures distributed data, services, topics, reliable delivery and clients beside
// plain tells and asks. The README of the benchmarks explains the workloads and the table.
//
// Every figure is the median of several runs, each in fresh processes that form a cluster
// over the loopback interface. The contenders take turns, so the drift of the machine
// affects both alike; where they differ little, they take turns within one process. On another machine,
// only the ratios are comparable.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// options are the flags.
type options struct {
	compare.Flags
	profiles string

	to    string // for the processes that this one starts
	serve bool
}

func main() {
	var o options
	o.Define("comma-separated ids of the workloads to run")
	o.DefineChart()
	flag.StringVar(&o.profiles, "profiles", "", "write a processor profile of each process to this directory")
	flag.StringVar(&o.to, "to", "", "internal: the addresses of the hosts")
	flag.BoolVar(&o.serve, "serve", false, "internal: be a host")
	os.Exit(o.Main("data", o.do))
}

func (o *options) do() (err error) {
	hosts := compare.Addrs(o.to)
	if o.One != "" { // the name says how many hosts there were before this process
		stop, failed := compare.Profile(o.profiles, fmt.Sprintf("%s-%d", o.One, len(hosts)))
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	if o.serve {
		return serve(hosts)
	}
	all, err := chosen(workloads(sizes(o.Scale)), o.Only)
	if err != nil {
		return err
	}
	if o.One != "" {
		_, contender, _ := strings.Cut(o.One, ",")
		f, err := all[0].run(setting{contender, hosts})
		if err != nil {
			return err
		}
		return compare.Report(f)
	}
	rows, err := compare.Measure(all, idOf, o.rows)
	if err != nil {
		return err
	}
	return o.Print(rows)
}

func idOf(w workload) string { return w.id }

// chosen returns the workloads whose ids are in the list.
func chosen(all []workload, only string) ([]workload, error) {
	return compare.Chosen(all, only, idOf)
}

func (o options) rows(w workload) (rows []compare.Row, err error) {
	samples, err := o.samples(w)
	if err != nil {
		return nil, err
	}
	for _, f := range w.figures {
		rows = append(rows, w.row(f, samples[f.name]))
	}
	return rows, nil
}

func (o options) samples(w workload) (compare.Samples, error) {
	if !w.paired {
		return compare.InTurn(o.Runs, w.contenders, func(c string) (figures, error) { return o.sample(w, c) })
	}
	all := map[string][]float64{}
	for range o.Runs {
		got, err := o.sample(w, "both")
		if err != nil {
			return nil, err
		}
		for _, c := range w.contenders {
			all[c] = append(all[c], got[c])
		}
	}
	return compare.Samples{"": all}, nil
}

// sample runs one workload once. Its hosts and the process that measures are a cluster.
func (o options) sample(w workload, contender string) (figures, error) {
	return compare.RunWithHosts(w.hosts, compare.Processors(w.hosts == 1),
		"-scale", fmt.Sprint(o.Scale), "-only", w.id, "-one", w.id+","+contender, "-profiles", o.profiles)
}
