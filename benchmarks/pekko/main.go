// Command pekko measures ordinary Troupe code beside ordinary Apache Pekko code. It needs a JDK of version 17 or
// newer, Maven and PostgreSQL. The README of the benchmarks explains the method.
//
// Both contenders are programs with the arguments ROLE ID WHERE OPERATIONS WARM-UP. The role "host" gets the URL of a
// database as WHERE, prints its address, and runs until its input is closed. The role "caller" gets that address, warms up for
// so many milliseconds, and prints the seconds for one operation.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// workload is one row of the comparison.
type workload struct {
	id, what, unit string
	operations     int
	warmUp         time.Duration // of Pekko, whose compiler needs that long; Troupe gets a tenth
}

func workloads() []workload {
	return []workload{
		{"L1", "local tells", "M/s", 10_000_000, 5 * time.Second},
		{"L4", "round trip between two actors", "ns", 1_000_000, 5 * time.Second},
		{"L5", "local ask", "ns", 500_000, 5 * time.Second},
		{"R1", "tells to another node", "M/s", 500_000, 15 * time.Second},
		{"C2", "ask of an entity on another node", "µs", 10_000, 20 * time.Second},
		{"P", "stored commands, running entities", "k/s", 50_000, 35 * time.Second},
		{"Pc", "stored commands, starting entities", "k/s", 15_000, 35 * time.Second},
	}
}

func (w workload) isLocal() bool  { return w.id[0] == 'L' }
func (w workload) isStored() bool { return w.id[0] == 'P' }

// figure converts the seconds for one operation to the workload's unit.
func (w workload) figure(seconds float64) float64 {
	return map[string]float64{"ns": seconds * 1e9, "µs": seconds * 1e6, "k/s": 1e-3 / seconds, "M/s": 1e-6 / seconds}[w.unit]
}

// contender is a program with its first arguments.
type contender struct {
	program   string
	args, env []string
	warmUp    func(workload) time.Duration
}

type options struct {
	compare.Flags
	java, svg  string
	postgres   *pgtest.Server
	contenders map[string]contender
}

func main() {
	var o options
	o.Define("comma-separated workloads, such as L5,P")
	flag.StringVar(&o.svg, "svg", "", "write a chart of the ratios to this file")
	flag.StringVar(&o.java, "java", "java", "the program that runs Pekko")
	os.Exit(o.Main("pekko", o.do))
}

func (o *options) do() error {
	if flag.NArg() > 0 {
		return runTroupe(flag.Args())
	}
	id := func(w workload) string { return w.id }
	all, err := compare.Chosen(workloads(), o.Only, id)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "pekko")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	pekko, err := buildPekko(o.java, dir)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	o.contenders = map[string]contender{"Pekko": pekko, "Troupe": {
		program: self, env: []string{"GOMEMLIMIT=3GiB"}, warmUp: func(w workload) time.Duration { return w.warmUp / 10 },
	}}
	if slices.ContainsFunc(all, workload.isStored) {
		if o.postgres, err = pgtest.Start(pgtest.Options{Durable: true}); err != nil {
			return fmt.Errorf("the workloads P and Pc need PostgreSQL: %w", err)
		}
		defer o.postgres.Stop()
	}
	rows, err := compare.Measure(all, id, o.rows)
	if err != nil {
		return err
	}
	if o.svg != "" {
		if err := os.WriteFile(o.svg, chart(rows), 0o644); err != nil {
			return err
		}
	}
	return compare.Table(os.Stdout, rows)
}

func (o *options) rows(w workload) ([]compare.Row, error) {
	names := []string{"Pekko", "Troupe"}
	samples, err := compare.InTurn(o.Runs, names, func(name string) (compare.Figures, error) { return o.run(w, o.contenders[name]) })
	return []compare.Row{{
		ID: w.id, What: w.what, Unit: w.unit, Higher: strings.HasSuffix(w.unit, "/s"), Contenders: names, Samples: samples[""],
	}}, err
}

// run measures one contender once, in new processes and with a new database.
func (o *options) run(w workload, c contender) (_ compare.Figures, err error) {
	where := "-"
	args := func(role string) []string {
		warmUp := c.warmUp(w).Milliseconds() / int64(o.Scale)
		return slices.Concat(c.args, []string{role, w.id, where, strconv.Itoa(max(w.operations/o.Scale, 1)), strconv.FormatInt(warmUp, 10)})
	}
	if w.isStored() {
		db, failure := database.New(context.Background(), database.Postgres, "", o.postgres.URL("postgres"))
		if failure != nil {
			return nil, failure
		}
		defer func() { err = errors.Join(err, db.Drop(context.Background())) }()
		where = db.URL()
	}
	if !w.isLocal() {
		host, stop, err := compare.StartProgram(c.program, c.env, args("host")...)
		if err != nil {
			return nil, err
		}
		defer stop()
		where = host
	}
	seconds, err := compare.RunProgram(c.program, c.env, args("caller")...)
	return compare.Figures{"": w.figure(seconds[""])}, err
}
