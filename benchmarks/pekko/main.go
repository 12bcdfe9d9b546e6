// Command pekko measures ordinary Troupe code beside ordinary Apache Pekko code. It needs Linux, a JDK of version 17 or
// newer, Maven and PostgreSQL. The README of the benchmarks explains the method.
//
// Both contenders are programs with the arguments ROLE GROUP WHERE, and run until their input is closed. The role "host" gets the URL of a
// database as WHERE, and prints its address. The role "caller" gets that address, and prints a line when it is ready. It then answers each
// line "ID OPERATIONS RATE" of its input with figures in JSON. With the rate 0, each operation follows the previous one, and the only figure
// is the seconds for one operation. Otherwise the figures are percentiles of the latency in seconds.
//
// In the group G, which measures the gap after a kill, a host gets the address of the first host as WHERE, or "-" if it is the first. The caller
// asks OPERATIONS entities until each has answered. Its only figure, "started", is how many entities are new since the previous line.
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

// The names of the contenders.
const (
	pekkoName  = "Pekko"
	troupeName = "Troupe"
)

// maxWarmUp is how long a workload is repeated for one sample.
const maxWarmUp = 5 * time.Minute

// contender is a program with its first arguments.
type contender struct {
	name, program string
	args, env     []string
}

type options struct {
	compare.Flags
	java, svg  string
	samples    int
	kills      int
	compilers  float64
	postgres   *pgtest.Server
	contenders []contender
}

func main() {
	var o options
	o.Define("comma-separated workloads, such as L5,P")
	flag.StringVar(&o.svg, "svg", "", "write a chart of the ratios to this file")
	flag.StringVar(&o.java, "java", "java", "the program that runs Pekko")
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
	all, err := compare.Chosen(workloads(), o.Only, func(w workload) string { return w.id })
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
	rows, err := compare.Measure(byGroup(all), func(ws []workload) string { return string(ws[0].group) }, o.rows)
	if err != nil {
		return err
	}
	if o.svg != "" {
		if err := os.WriteFile(o.svg, chart(rows), 0o644); err != nil {
			return err
		}
	}
	return table(os.Stdout, rows)
}

// rows measures the workloads of one group.
func (o *options) rows(all []workload) (rows []compare.Row, err error) {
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
		rows = append(rows, w.rows(got[w.id])...)
	}
	return rows, nil
}

// run starts both contenders in new processes and with new databases. They take their samples in turn.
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
		w.operations = max(w.operations/o.Scale, 1)
		for i := range o.samples {
			for _, d := range running {
				figures, err := o.sample(d, w, i == 0)
				if err != nil {
					return fmt.Errorf("%s of %s: %w", w.id, d.name, err)
				}
				got[w.id][d.name] = append(got[w.id][d.name], figures)
			}
		}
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

// sample repeats a workload until the compilers take little of the time. The first attempt of a cold workload never counts.
func (o *options) sample(d *deployment, w workload, cold bool) (compare.Figures, error) {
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
