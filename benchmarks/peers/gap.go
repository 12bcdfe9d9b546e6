package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// gapGroup is the failover benchmark. It measures the gap: the time from killing a host until all
// entities reply again.
const gapGroup group = "G"

const (
	noSeed        = "-"
	startedFigure = "started"

	gapHosts    = 3
	gapEntities = 30
	askEvery    = 50 * time.Millisecond // interval between retried asks; must match Workloads.java
	// settleFor is how long the benchmark lets a new cluster settle, so that all hosts register
	// with the coordinator and the failure detectors collect heartbeats.
	settleFor = 5 * time.Second
)

// gapCase is one runtime and configuration whose failover time is measured.
type gapCase struct {
	id, what string
	// prepare builds or locates the program to measure. It may write to the temporary folder dir.
	prepare func(dir string) (program, error)
}

func (o *options) gapCases() []gapCase {
	troupeWith := func(env ...string) func(string) (program, error) {
		return func(string) (program, error) {
			self, err := os.Executable()
			return program{name: troupeName, path: self, env: env}, err
		}
	}
	return []gapCase{
		{"GP", "Pekko, split-brain resolver with its defaults", func(dir string) (program, error) { return buildPekko(o.java, dir, "256m") }},
		{"GT", "Troupe, defaults", troupeWith()},
		{"GS", "Troupe, without proof of death", troupeWith("TROUPE_CLUSTER_PROOF_OF_DEATH=false")},
	}
}

// compareGaps measures and prints how long the entities of a killed host are unavailable, for each
// selected runtime and configuration.
func (o *options) compareGaps() error {
	cases, err := compare.Chosen(o.gapCases(), o.Only, func(c gapCase) string { return c.id })
	if err != nil {
		return err
	}
	for _, c := range cases {
		gaps, err := o.gaps(c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.what, err)
		}
		fmt.Printf("%s  %s: median %.2f s, %.2f to %.2f s in %d kills\n", c.id, c.what, median(gaps), slices.Min(gaps), slices.Max(gaps), len(gaps))
	}
	fmt.Println(o.load.Summary())
	return nil
}

// gaps measures the failover time of the runtime and configuration c, and returns each measurement
// in seconds. o.kills is the number of measurements. Each uses a new cluster, in which the youngest
// or the oldest host is killed, alternately.
func (o *options) gaps(c gapCase) (gaps []float64, err error) {
	dir, err := os.MkdirTemp("", "peers")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	prepared, err := c.prepare(dir)
	if err != nil {
		return nil, err
	}
	for i := range o.kills {
		victim := []int{gapHosts - 1, 0}[i%2]
		stopWatching := o.load.Watch(c.id)
		gap, err := gapAfterKill(prepared, victim)
		stopWatching()
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "%s: host %d of %d was replaced after %.2f s\n", c.id, victim+1, gapHosts, gap.Seconds())
		gaps = append(gaps, gap.Seconds())
	}
	return gaps, nil
}

// gapAfterKill kills a host of a new cluster, and returns the time until all entities have answered.
func gapAfterKill(c program, victim int) (gap time.Duration, err error) {
	d := &deployment{program: c}
	defer func() { err = errors.Join(err, d.stop()) }()
	seed, err := d.add("host", gapGroup, noSeed)
	if err != nil {
		return 0, err
	}
	for _, role := range append(slices.Repeat([]string{"host"}, gapHosts-1), "caller") {
		if _, err := d.add(role, gapGroup, seed); err != nil {
			return 0, err
		}
	}
	rollCall := workload{id: string(gapGroup), operations: gapEntities}
	for range 2 { // the first round of asks starts the entities
		time.Sleep(settleFor)
		if _, err := d.runWorkload(rollCall); err != nil {
			return 0, err
		}
	}
	killed := time.Now()
	if err := d.processes[victim].cmd.Process.Kill(); err != nil {
		return 0, err
	}
	_ = d.processes[victim].cmd.Wait() // the error only reports the kill signal
	figures, err := d.runWorkload(rollCall)
	if err == nil && figures[startedFigure] == 0 {
		err = errors.New("the killed host had no entity; use an idle machine")
	}
	return time.Since(killed), err
}
