// Command data measures distributed data, services, topics, reliable delivery and clients beside
// plain tells and asks. The README of the benchmarks explains the workloads and the table.
//
// Every figure is the median of several runs, each in fresh processes that form a cluster
// over the loopback interface. The contenders take turns, so the drift of the machine
// affects both alike; where they differ little, they take turns within one process. On another machine,
// only the ratios are comparable.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// options are the flags.
type options struct {
	runs, scale int
	only, svg   string
	profiles    string

	one, to string // for the processes that this one starts
	serve   bool
}

func main() {
	var o options
	flag.IntVar(&o.runs, "runs", 5, "runs of every workload and contender, each in fresh processes")
	flag.IntVar(&o.scale, "scale", 1, "divide the sizes of the workloads")
	flag.StringVar(&o.only, "only", "", "comma-separated ids of the workloads to run; empty: all")
	flag.StringVar(&o.svg, "svg", "", "write a chart of the ratios to this file")
	flag.StringVar(&o.profiles, "profiles", "", "write a processor profile of each process to this directory")
	flag.StringVar(&o.one, "one", "", "internal: run this workload,contender")
	flag.StringVar(&o.to, "to", "", "internal: the addresses of the hosts")
	flag.BoolVar(&o.serve, "serve", false, "internal: be a host")
	flag.Parse()
	if err := o.do(); err != nil {
		fmt.Fprintln(os.Stderr, "data:", err)
		os.Exit(1)
	}
}

func (o options) do() error {
	if o.runs < 1 || o.scale < 1 {
		return fmt.Errorf("-runs and -scale must be above zero")
	}
	hosts := strings.FieldsFunc(o.to, func(r rune) bool { return r == ',' })
	if o.profiles != "" && (o.serve || o.one != "") {
		end, err := o.profile(len(hosts))
		if err != nil {
			return err
		}
		defer end()
	}
	if o.serve {
		return serve(hosts)
	}
	all, err := chosen(workloads(sizes(o.scale)), o.only)
	if err != nil {
		return err
	}
	if o.one != "" {
		_, contender, _ := strings.Cut(o.one, ",")
		f, err := all[0].run(setting{contender, hosts})
		if err != nil {
			return err
		}
		return compare.Report(f)
	}
	rows, err := o.measure(all)
	if err != nil {
		return err
	}
	if o.svg != "" {
		if err := os.WriteFile(o.svg, compare.Chart(rows), 0o644); err != nil {
			return err
		}
	}
	return compare.Table(os.Stdout, rows)
}

// profile begins a profile, whose name says the workload and how many hosts there were before
// this process.
func (o options) profile(hosts int) (end func(), err error) {
	f, err := os.Create(filepath.Join(o.profiles, fmt.Sprintf("%s-%d.pprof", o.one, hosts)))
	if err == nil {
		err = pprof.StartCPUProfile(f)
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, err
}

// chosen returns the workloads whose ids are in the list.
func chosen(all []workload, only string) ([]workload, error) {
	return compare.Chosen(all, only, func(w workload) string { return w.id })
}

func (o options) measure(all []workload) ([]compare.Row, error) {
	var rows []compare.Row
	for _, w := range all {
		samples, err := o.samples(w)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.id, err)
		}
		for _, f := range w.figures {
			rows = append(rows, w.row(f, samples[f.name]))
		}
		fmt.Fprint(os.Stderr, w.id, " ")
	}
	fmt.Fprintln(os.Stderr)
	return rows, nil
}

func (o options) samples(w workload) (compare.Samples, error) {
	if !w.paired {
		return compare.InTurn(o.runs, w.contenders, func(c string) (figures, error) { return o.sample(w, c) })
	}
	all := map[string][]float64{}
	for range o.runs {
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
	env := []string{fmt.Sprintf("GOMAXPROCS=%d", w.procs())}
	var hosts []string
	for range w.hosts {
		where, stop, err := compare.Start(env, "-serve", "-to", strings.Join(hosts, ","), "-one", w.id+","+contender, "-profiles", o.profiles)
		if err != nil {
			return nil, err
		}
		defer stop()
		hosts = append(hosts, where)
	}
	return compare.Run(env, "-scale", fmt.Sprint(o.scale), "-only", w.id, "-one", w.id+","+contender, "-to", strings.Join(hosts, ","), "-profiles", o.profiles)
}

// procs returns how many processors each process gets. If there is one host, it and the
// process that measures stand for two machines, and each gets half.
func (w workload) procs() int {
	if w.hosts == 1 {
		return max(runtime.GOMAXPROCS(0)/2, 1)
	}
	return runtime.GOMAXPROCS(0)
}
