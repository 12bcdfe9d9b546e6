// Command persistence measures event-sourced entities on SQLite, and on PostgreSQL where it
// is installed: appends, recoveries, projections and memory. Appends and recoveries are
// compared with the bare database driver on the same tables. The README of the benchmarks
// explains the workloads and the table.
//
// Every figure is the median of several runs, each in a fresh process with a new database.
// The contenders take turns, so the drift of the machine affects all of them alike. On
// another machine, only the ratios are comparable.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// options are the flags.
type options struct {
	runs, scale         int
	only, dir, postgres string
	profiles            string

	one   string // for the processes that this one starts
	batch float64
}

func main() {
	var o options
	flag.IntVar(&o.runs, "runs", 5, "runs of every workload and contender, each in a fresh process")
	flag.IntVar(&o.scale, "scale", 1, "divide the sizes of the workloads")
	flag.StringVar(&o.only, "only", "", "comma-separated workloads or databases, such as A,R or sqlite; empty: all")
	flag.StringVar(&o.dir, "dir", "", "folder for the databases; it decides which disk is measured; empty: the temporary folder")
	flag.StringVar(&o.postgres, "postgres", "", "URL of the PostgreSQL server, whose user may create databases; empty: start one")
	flag.StringVar(&o.profiles, "profiles", "", "write a processor profile of every run to this directory")
	flag.StringVar(&o.one, "one", "", "internal: run this workload,contender and print its figures")
	flag.Float64Var(&o.batch, "batch", 1, "internal: writes in one transaction of the bare driver")
	flag.Parse()
	if err := o.do(); err != nil {
		fmt.Fprintln(os.Stderr, "persistence:", err)
		os.Exit(1)
	}
}

func (o options) do() error {
	if o.runs < 1 || o.scale < 1 {
		return errors.New("-runs and -scale must be above zero")
	}
	if o.one != "" {
		return o.runOne()
	}
	dir, err := os.MkdirTemp(o.dir, "persistence")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	o.dir = dir
	all := slices.DeleteFunc(workloads(o.scale), func(w workload) bool { return !o.wants(w) })
	if o.postgres == "" && slices.ContainsFunc(all, func(w workload) bool { return w.on == onPostgres }) {
		server, err := pgtest.Start(pgtest.Options{Durable: true})
		if err != nil {
			fmt.Fprintln(os.Stderr, "without PostgreSQL:", err)
			all = slices.DeleteFunc(all, func(w workload) bool { return w.on == onPostgres })
		} else {
			defer server.Stop()
			o.postgres = server.URL("postgres")
		}
	}
	rows, err := o.measure(all)
	if err != nil {
		return err
	}
	return table(os.Stdout, rows)
}

// wants reports whether the workload is among those to run.
func (o options) wants(w workload) bool {
	return o.only == "" || slices.ContainsFunc(strings.Split(o.only, ","), func(name string) bool { return name == w.id || name == w.on })
}

// runOne runs one workload for one contender and prints its figures as JSON.
func (o options) runOne() error {
	parts := strings.Split(o.one, ",")
	for _, w := range workloads(o.scale) {
		if len(parts) == 3 && w.id == parts[0] && w.on == parts[1] {
			got, err := o.run(w, parts[2])
			return errors.Join(err, json.NewEncoder(os.Stdout).Encode(got))
		}
	}
	return fmt.Errorf("-one %q: there is no such workload", o.one)
}

// run runs a workload with a new database.
func (o options) run(w workload, contender string) (got figures, err error) {
	ctx := context.Background()
	db, err := newDatabase(ctx, w.on, o.dir, o.postgres)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, db.drop(ctx)) }()
	stop, err := o.profile(w.id + "-" + w.on + "-" + contender)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	return w.run(ctx, setting{contender: contender, db: db, batch: max(1, int(o.batch+0.5))})
}

// profile starts a processor profile, if they are wanted.
func (o options) profile(name string) (stop func() error, err error) {
	if o.profiles == "" {
		return func() error { return nil }, nil
	}
	file, err := os.Create(filepath.Join(o.profiles, name+".pprof"))
	if err != nil {
		return nil, err
	}
	return func() error { pprof.StopCPUProfile(); return file.Close() }, pprof.StartCPUProfile(file)
}

// measure runs everything. The contenders take turns.
func (o options) measure(all []workload) ([]row, error) {
	var rows []row
	for _, w := range all {
		samples := map[string]map[string][]float64{} // by figure, then by contender
		for range o.runs {
			batch := 1.0
			for _, c := range w.contenders {
				got, err := o.inFreshProcess(w, c, batch)
				if err != nil {
					return nil, fmt.Errorf("%s on %s, %s: %w", w.id, w.on, c, err)
				}
				batch = cmp.Or(got["batch"], batch)
				for figure, v := range got { //det:ok every figure for itself
					if samples[figure] == nil {
						samples[figure] = map[string][]float64{}
					}
					samples[figure][c] = append(samples[figure][c], v)
				}
			}
		}
		for _, figure := range figureOrder {
			if samples[figure] != nil {
				rows = append(rows, row{workload: w, figure: figure, samples: samples[figure]})
			}
		}
		fmt.Fprint(os.Stderr, w.id, " ", w.on, "  ")
	}
	fmt.Fprintln(os.Stderr)
	return rows, nil
}

// processTime bounds one run, so that a run that hangs is reported.
const processTime = 5 * time.Minute

// inFreshProcess runs one workload for one contender in a new process.
func (o options) inFreshProcess(w workload, contender string, batch float64) (got figures, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), processTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "-scale", fmt.Sprint(o.scale), "-dir", o.dir, "-postgres", o.postgres,
		"-profiles", o.profiles, "-one", w.id+","+w.on+","+contender, "-batch", fmt.Sprint(batch))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("not done after %v", processTime)
	}
	if err != nil {
		return nil, err
	}
	return got, json.Unmarshal(out, &got)
}
