// Command pekko compares the performance of idiomatic Troupe and Apache Pekko programs. It needs
// Linux, a JDK of version 17 or newer, Maven and PostgreSQL. The README of the benchmarks explains
// the method.
//
// The command drives both programs through the same protocol. Each takes the arguments ROLE GROUP
// WHERE, and runs until its standard input is closed:
//
//   - With the role "host", WHERE is the URL of a database. The process hosts the actors and prints
//     its address.
//   - With the role "caller", WHERE is the host's address. The process prints a line when it is
//     ready. For each input line "ID OPERATIONS RATE", it runs that workload and prints the results
//     as JSON.
//
// If RATE is 0, each operation starts when the previous one has finished, and the only result is
// the time per operation in seconds. Otherwise operations start at that rate, and the results are
// latency percentiles in seconds.
//
// The group G measures failover after a host is killed. In this group a host's WHERE is the address
// of the first host, or "-" for the first host itself. The caller asks OPERATIONS entities until
// each has replied. Its only result, "started", is the number of entities that have started since
// the previous input line.
//
// With -savina, the command runs the workloads of package savina instead, and needs no PostgreSQL.
// Each has its own group, "savina/ID", with only a caller. OPERATIONS is the workload's size, and
// the results are the time of the whole workload in seconds and the number of "retries".
//
// Start reading with main.go, then deployment.go and troupe.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// These are the names of the two runtimes that are compared.
const (
	pekkoName  = "Pekko"
	troupeName = "Troupe"
)

// maxWarmUp limits how long a workload is repeated while waiting for the JVM's JIT compilation to
// subside.
const maxWarmUp = 5 * time.Minute

// contender describes how to start the benchmark program of one runtime: the executable, its
// leading arguments and its extra environment variables.
type contender struct {
	name, program string
	args, env     []string
}

type options struct {
	compare.Flags
	java, svg  string
	savina     bool
	warm       time.Duration
	samples    int
	kills      int
	compilers  float64
	postgres   *pgtest.Server
	contenders []contender
	load       *compare.LoadMeter
}

func main() {
	o := options{load: compare.NewLoadMeter()}
	o.Define("comma-separated workloads, such as L5,P, or big,sieve with -savina")
	flag.StringVar(&o.svg, "svg", "", "write a chart of the ratios to this file")
	flag.StringVar(&o.java, "java", "java", "the program that runs Pekko")
	flag.BoolVar(&o.savina, "savina", false, "run the workloads of the Savina suite instead of the usual ones")
	flag.DurationVar(&o.warm, "warm", 10*time.Second, "with -savina, how long Pekko runs a workload before its first sample; three times as long for fibonacci and cobweb")
	flag.IntVar(&o.samples, "samples", 3, "samples of every workload and contender in each run")
	flag.IntVar(&o.kills, "kills", 0, "measure the gap after this many kills of a host, instead of the workloads; -only takes GP, GT and GD")
	flag.Float64Var(&o.compilers, "compilers", 5, "repeat a sample in which Java's compilers took more than this percentage of the processor time")
	os.Exit(o.Main("pekko", o.do))
}

func (o *options) do() error {
	if flag.NArg() > 0 {
		return runTroupe(flag.Args())
	}
	if o.kills > 0 {
		return o.compareGaps()
	}
	if o.samples < 1 || o.compilers <= 0 {
		return errors.New("-samples and -compilers must be above zero")
	}
	available := workloads()
	if o.savina {
		available = savinaWorkloads(o.Scale)
	}
	all, err := compare.Chosen(available, o.Only, func(w workload) string { return w.id })
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "pekko")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	pekko, err := buildPekko(o.java, dir, "3g")
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	o.contenders = []contender{pekko, {name: troupeName, program: self, env: []string{"GOMEMLIMIT=3GiB"}}}
	if slices.ContainsFunc(all, func(w workload) bool { return w.group.isStored() }) {
		o.postgres, err = pgtest.Start(pgtest.Options{Durable: true})
		if err != nil {
			return fmt.Errorf("the workloads with stored commands need PostgreSQL: %w", err)
		}
		defer o.postgres.Stop()
	}
	measured, err := compare.Measure(byGroup(all), func(ws []workload) string { return string(ws[0].group) }, o.measureGroup)
	if err != nil {
		return err
	}
	return o.report(measured)
}

// report prints the results, and writes the chart if -svg requests one.
func (o *options) report(all []measurement) error {
	rows := rowsOf(all)
	if o.svg != "" {
		if err := os.WriteFile(o.svg, chart(rows), 0o644); err != nil {
			return err
		}
	}
	if err := table(os.Stdout, rows); err != nil {
		return err
	}
	if o.savina {
		printSavinaSummary(os.Stdout, all, o.samples)
	}
	fmt.Println(o.load.Summary())
	return nil
}

// measureGroup measures the given workloads on Troupe and Pekko. The workloads must belong to one
// [group], because they share processes.
func (o *options) measureGroup(all []workload) (measured []measurement, err error) {
	got := map[string]results{}
	for _, w := range all {
		got[w.id] = results{}
	}
	for range o.Runs {
		if err := o.run(all, got); err != nil {
			return nil, err
		}
	}
	for _, w := range all {
		measured = append(measured, measurement{w, got[w.id]})
	}
	return measured, nil
}

// run starts Troupe and Pekko in new processes with new databases. It samples each workload in all
// on the two alternately, and adds the results to got.
func (o *options) run(all []workload, got map[string]results) (err error) {
	var running []*deployment
	for _, c := range o.contenders {
		d := &deployment{contender: c}
		defer func() { err = errors.Join(err, d.stop()) }()
		if err := o.deploy(d, all[0].group); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		running = append(running, d)
	}
	for _, w := range all {
		w = w.scaled(o.Scale)
		stopWatching := o.load.Watch(w.id)
		for i := range o.samples {
			for _, d := range running {
				figures, err := o.sample(d, w, i == 0)
				if err != nil {
					return fmt.Errorf("%s of %s: %w", w.id, d.name, err)
				}
				got[w.id][d.name] = append(got[w.id][d.name], figures)
			}
		}
		stopWatching()
	}
	return nil
}

func (o *options) deploy(d *deployment, g group) error {
	where := "-"
	if g.isStored() {
		db, err := database.New(context.Background(), database.Postgres, "", o.postgres.URL("postgres"))
		if err != nil {
			return err
		}
		d.database, where = &db, db.URL()
	}
	return d.start(g, where)
}

// sample repeats w until the JIT compilers use at most o.compilers per cent of the CPU time, and
// returns the results of that attempt. If cold is true, it always discards the first attempt as a
// warm-up, and Pekko runs a Savina workload for the time that -warm specifies before that.
func (o *options) sample(d *deployment, w workload, cold bool) (compare.Figures, error) {
	// The compilers work in bursts, so one quiet attempt doesn't prove that they have finished.
	if cold && w.group.isSavina() && d.name == pekkoName {
		if _, err := d.repeatWorkload(w, savinaWarmUp(w.id, o.warm)); err != nil {
			return nil, err
		}
	}
	for begun := time.Now(); ; cold = false {
		figures, compiling, err := d.measure(w)
		if err != nil {
			return nil, err
		}
		warm := !cold && compiling <= o.compilers
		fmt.Fprintf(os.Stderr, "%s %s: %v, compilers %.1f %%, counts: %t\n", w.id, d.name, figures, compiling, warm)
		if warm {
			return figures, nil
		}
		if time.Since(begun) > maxWarmUp {
			return nil, fmt.Errorf("the compilers still take %.0f %% after %v; use an idle machine, or raise -compilers", compiling, maxWarmUp)
		}
	}
}
