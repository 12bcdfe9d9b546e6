// Command cores measures how throughput grows with the number of cores, for asks of entities in
// another process and for commands that store an event. benchmarks/README.md explains how to read
// the results.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// These are the ids of the workloads.
const (
	remote = "remote"
	stored = "stored"
)

// urlVariable passes the PostgreSQL server's URL to child processes. The URL may contain a password,
// and their arguments appear in error messages.
const urlVariable = "TROUPE_CORES_POSTGRES"

type options struct {
	compare.Flags
	cores, callers int
	postgres       string
	load           *compare.LoadMeter

	// to and serve are the flags of child processes; see [compare.RunWithHosts].
	to    string
	serve bool
}

func main() {
	o := options{load: compare.NewLoadMeter()}
	o.Define("the workload to run: remote or stored")
	flag.IntVar(&o.cores, "cores", runtime.GOMAXPROCS(0), "the largest number of cores to measure")
	flag.IntVar(&o.callers, "callers", 1024, "number of concurrent callers, each of which has its own entity")
	flag.StringVar(&o.postgres, "postgres", "", "URL of the PostgreSQL server, whose user may create databases; empty: start one, or use SQLite")
	flag.StringVar(&o.to, "to", "", "internal: the address of the other process")
	flag.BoolVar(&o.serve, "serve", false, "internal: host the entities")
	os.Exit(o.Main("cores", func() error { return o.run(os.Stdout) }))
}

func (o options) run(out io.Writer) error {
	switch {
	case o.cores < 1 || o.callers < 1:
		return errors.New("-cores and -callers must be above zero")
	case o.postgres != "" && !strings.HasPrefix(o.postgres, "postgres://") && !strings.HasPrefix(o.postgres, "postgresql://"):
		return errors.New("-postgres must be a URL such as postgres://user@host/database")
	case o.serve:
		return hostEntities()
	case o.One == remote:
		return o.askRemoteEntities()
	case o.One == stored:
		return o.storeCommands(os.Getenv(urlVariable))
	}
	ids, err := compare.Chosen([]string{remote, stored}, o.Only, func(id string) string { return id })
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%d logical CPUs, %s/%s, %s; callers: %d; runs for each row: %d\n",
		runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version(), o.callers, o.Runs)
	for _, id := range ids {
		measure := o.measureStored
		if id == remote {
			measure = o.measureRemote
		}
		if err := measure(out); err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
	}
	fmt.Fprintln(out, o.load.Summary())
	return nil
}

func (o options) measureRemote(out io.Writer) error {
	fmt.Fprintln(out, "\nRemote asks of entities (two processes, each with the given number of cores)")
	return o.measure(out, remote, 1)
}

func (o options) measureStored(out io.Writer) error {
	where := "the given PostgreSQL server"
	if o.postgres == "" {
		server, err := pgtest.Start(pgtest.Options{Durable: true})
		if err != nil {
			// The error may suggest an environment variable, which only tests read.
			cause, _, _ := strings.Cut(err.Error(), ", or set ")
			where = "SQLite, because no URL was given and PostgreSQL couldn't be started: " + strings.TrimSpace(cause)
		} else {
			defer server.Stop()
			o.postgres, where = server.URL("postgres"), "a temporary PostgreSQL server on this machine"
		}
	} else {
		o.load.GivenServer = "-postgres"
	}
	fmt.Fprintf(out, "\nStored commands (%s)\n", where)
	return o.measure(out, stored, 0)
}

// measure runs the workload id with each number of cores, and prints a table. hosts is the number of
// further processes that the workload needs. Each run has new processes, because a node reads
// GOMAXPROCS when it starts.
func (o options) measure(out io.Writer, id string, hosts int) error {
	defer o.load.Watch(id)()
	counts := coreCounts(o.cores)
	samples, err := compare.InTurn(o.Runs, counts, func(cores string) (compare.Figures, error) {
		return compare.RunWithHosts(hosts, []string{"GOMAXPROCS=" + cores, urlVariable + "=" + o.postgres},
			"-one", id, "-scale", strconv.Itoa(o.Scale), "-callers", strconv.Itoa(o.callers))
	})
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "cores\tper second\tspread\tspeedup\t")
	base, _ := compare.Median(samples[""]["1"])
	for _, cores := range counts {
		rate, spread := compare.Median(samples[""][cores])
		fmt.Fprintf(table, "%s\t%.0f\t±%.0f %%\t%.2f\t\n", cores, rate, spread/2, rate/base)
	}
	return table.Flush()
}

// coreCounts returns the values of GOMAXPROCS to measure: the powers of two below most, and most.
func coreCounts(most int) (counts []string) {
	for n := 1; n < most; n *= 2 {
		counts = append(counts, strconv.Itoa(n))
	}
	return append(counts, strconv.Itoa(most))
}
