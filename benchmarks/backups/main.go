// Command backups measures what a command costs if its entity keeps its state only in memory, has
// backups, stores its state in PostgreSQL, or does both. The README of the benchmarks explains the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// hostCount is the number of processes that run entities. The callers have a process of their own.
const hostCount = 2

type options struct {
	compare.Flags
	window   time.Duration
	profiles string

	// The remaining fields are flags of child processes.
	serve        bool
	to, database string
}

func main() {
	var o options
	o.Define("comma-separated states, callers x entities and contenders, such as 100B,10kB,64x64,backups")
	// Five runs of every row would take more than five minutes.
	o.Runs, flag.Lookup("runs").DefValue = 3, "3"
	flag.DurationVar(&o.window, "window", time.Second, "how long each run measures; use whole seconds, because early copies its states once a second")
	flag.StringVar(&o.profiles, "profiles", "", "folder for a CPU profile and an allocation profile of each process, from each row's last run")
	flag.BoolVar(&o.serve, "serve", false, "internal: be a host")
	flag.StringVar(&o.to, "to", "", "internal: the addresses of the hosts")
	flag.StringVar(&o.database, "database", "", "internal: the URL of the run's database")
	os.Exit(o.Main("backups", o.do))
}

func (o *options) do() error {
	if o.One != "" {
		return o.runChild()
	}
	all, contenders, err := selected(o.Only)
	if err != nil {
		return err
	}
	var server string
	if slices.ContainsFunc(contenders, usesDatabase) {
		postgres, err := pgtest.Start(pgtest.Options{Durable: true})
		if err != nil {
			return fmt.Errorf("%s, %s and %s need PostgreSQL; install it, or name the other contenders in -only: %w", durable, saved, behind, err)
		}
		defer postgres.Stop()
		server = postgres.URL("postgres")
	}
	load := compare.NewLoadMeter()
	results, err := compare.Measure(all, workload.id, func(w workload) ([]result, error) {
		defer load.Watch(w.state + " " + w.shape())()
		samples, err := compare.InTurn(o.Runs, w.among(contenders), func(c string) (compare.Figures, error) { return o.run(w, c, server) })
		return []result{{w, samples}}, err
	})
	if err != nil {
		return err
	}
	if err := printTable(os.Stdout, results, contenders); err != nil {
		return err
	}
	fmt.Println(load.Summary())
	return nil
}

// run measures one contender in new processes. server is the URL of the PostgreSQL server.
func (o *options) run(w workload, contender, server string) (_ compare.Figures, err error) {
	args := []string{"-one", w.id() + "," + contender, "-window", (o.window / time.Duration(o.Scale)).String(), "-profiles", o.profiles}
	if usesDatabase(contender) {
		var db database.Database
		if db, err = database.New(context.Background(), database.Postgres, "", server); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, db.Drop(context.Background())) }()
		args = append(args, "-database", db.URL())
	}
	return compare.RunWithHosts(hostCount, nil, args...)
}

// runChild plays the part of a host or of the callers in one run.
func (o *options) runChild() error {
	all, contenders, err := selected(o.One)
	if err != nil {
		return err
	}
	n, err := startNode(setup{workload: all[0], contender: contenders[0], isHost: o.serve, hosts: compare.Addrs(o.to), database: o.database, profiles: o.profiles})
	if err != nil {
		return err
	}
	if o.serve {
		compare.Serve(n.cluster.Self().Addr)
		return nil
	}
	figures, err := n.measure(o.window)
	if err != nil {
		return err
	}
	return compare.Report(figures)
}

// result holds the figures of all runs of one workload.
type result struct {
	workload
	samples compare.Samples
}

// printTable prints a line for each workload and contender. compare.Table would need a line for each
// figure, and has only two contenders in a line.
func printTable(to io.Writer, results []result, contenders []string) error {
	out := tabwriter.NewWriter(to, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, strings.Join([]string{"state", "callers x entities", "contender", "commands/s", "processor µs", "allocations", "allocated bytes", "bytes between hosts", ""}, "\t"))
	for _, r := range results {
		for _, c := range r.among(contenders) {
			rate, rateSpread := compare.Median(r.samples[commandsPerSecond][c])
			micros, microsSpread := compare.Median(r.samples[processorMicros][c])
			objects, _ := compare.Median(r.samples[allocations][c])
			bytes, _ := compare.Median(r.samples[allocatedBytes][c])
			sent, _ := compare.Median(r.samples[bytesBetweenHosts][c])
			fmt.Fprintf(out, "%s\t%s\t%s\t%.0f ±%.0f %%\t%.1f ±%.0f %%\t%.1f\t%.0f\t%.0f\t\n",
				r.state, r.shape(), c, rate, rateSpread/2, micros, microsSpread/2, objects, bytes, sent)
		}
	}
	return out.Flush()
}
