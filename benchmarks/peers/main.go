// Command peers compares the performance of idiomatic programs for Troupe, Apache Pekko, Proto.Actor
// and Hollywood. It needs Linux, a JDK of version 17 or newer, Maven and PostgreSQL. The README of
// the benchmarks explains the method.
//
// The command drives all programs through the same protocol. Each takes the arguments ROLE GROUP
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
// Each workload of package savina has its own group, "savina/ID", with only a caller. OPERATIONS is
// the workload's size, and the results are the time of the whole workload in seconds and the number
// of "retries".
//
// Start reading with main.go, then workload.go, deployment.go and package contender.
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

// Troupe runs every workload, and Pekko all except those with large payloads.
const (
	pekkoName  = "Pekko"
	troupeName = "Troupe"
)

// maxWarmUp limits how long a workload is repeated while waiting for the JVM's JIT compilation to
// subside.
const maxWarmUp = 5 * time.Minute

// program describes how to start one contender: its executable, its leading arguments and its extra
// environment variables.
type program struct {
	name, path string
	args, env  []string
}

type options struct {
	compare.Flags
	java, svg string
	savina    bool
	warm      time.Duration
	samples   int
	kills     int
	compilers float64
	postgres  *pgtest.Server
	programs  map[string]program // by the name of the contender
	load      *compare.LoadMeter
}

func main() {
	o := options{load: compare.NewLoadMeter()}
	o.Define("comma-separated workloads, such as L5w,P,sieve")
	flag.StringVar(&o.svg, "svg", "", "write a chart of the ratios to this file")
	flag.StringVar(&o.java, "java", "java", "the program that runs Pekko")
	flag.BoolVar(&o.savina, "savina", false, "run only the workloads of the Savina suite")
	flag.DurationVar(&o.warm, "warm", 10*time.Second, "how long Pekko runs a Savina workload before its first sample; three times as long for fibonacci and cobweb")
	flag.IntVar(&o.samples, "samples", 3, "samples of every workload and contender in each run")
	flag.IntVar(&o.kills, "kills", 0, "measure the gap after this many kills of a host, instead of the workloads; -only takes GP, GT and GS")
	flag.Float64Var(&o.compilers, "compilers", 5, "repeat a sample in which Java's compilers took more than this percentage of the processor time")
	os.Exit(o.Main("peers", o.do))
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
	available := savinaWorkloads(o.Scale)
	if !o.savina {
		available = append(workloads(), available...)
	}
	all, err := compare.Chosen(available, o.Only, func(w workload) string { return w.id })
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "peers")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	o.programs = map[string]program{}
	for _, name := range contendersOf(all) {
		if o.programs[name], err = o.build(name, dir); err != nil {
			return err
		}
	}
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

// build returns the program of the named contender. It may write to the temporary folder dir.
func (o *options) build(name, dir string) (program, error) {
	switch name {
	case pekkoName:
		return buildPekko(o.java, dir, "3g")
	case troupeName:
		self, err := os.Executable()
		return program{name: troupeName, path: self, env: goEnv}, err
	}
	return buildGoPeer(name, dir)
}

// report prints the results, and writes the chart if -svg requests one.
func (o *options) report(all []measurement) error {
	others, suite := splitSavina(all)
	if len(others) > 0 {
		printTable(os.Stdout, rowsOf(others))
		fmt.Println()
	}
	if len(suite) > 0 {
		printSavina(os.Stdout, suite, o.samples)
		fmt.Println()
	}
	printHeadlines(os.Stdout, all, o.samples)
	fmt.Println("\n" + o.load.Summary())
	if o.svg == "" {
		return nil
	}
	return os.WriteFile(o.svg, chart(rowsOf(all)), 0o644)
}

// measureGroup measures the given workloads. They must belong to one [group], because they share
// processes.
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

// run starts the contenders in new processes with new databases. It samples each workload in all on
// its contenders in turn, and adds the results to got.
func (o *options) run(all []workload, got map[string]results) (err error) {
	running := map[string]*deployment{}
	for _, name := range contendersOf(all) {
		d := &deployment{program: o.programs[name]}
		defer func() { err = errors.Join(err, d.stop()) }()
		if err := o.deploy(d, all[0].group); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		running[name] = d
	}
	for _, w := range all {
		w = w.scaled(o.Scale)
		stopWatching := o.load.Watch(w.id)
		for i := range o.samples {
			for _, name := range w.contenders() {
				figures, err := o.sample(running[name], w, i == 0)
				if err != nil {
					return fmt.Errorf("%s of %s: %w", w.id, name, err)
				}
				got[w.id][name] = append(got[w.id][name], figures)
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
