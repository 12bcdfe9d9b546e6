package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

const gapGroup group = "G"

const (
	noSeed        = "-"
	startedFigure = "started"

	gapHosts    = 3
	gapEntities = 30
	askEvery    = 50 * time.Millisecond // as in Workloads.java
	// settleFor lets all hosts register with the coordinator, and gives the failure detectors a history.
	settleFor = 5 * time.Second
)

// gapCase is a contender with settings for failover.
type gapCase struct {
	id, what string
	// prepare may use a temporary folder.
	prepare func(dir string) (contender, error)
}

func (o *options) gapCases() []gapCase {
	troupeWith := func(env ...string) func(string) (contender, error) {
		return func(string) (contender, error) {
			self, err := os.Executable()
			return contender{name: troupeName, program: self, env: env}, err
		}
	}
	return []gapCase{
		{"GP", "Pekko, split-brain resolver with its defaults", func(dir string) (contender, error) { return buildPekko(o.java, dir, "256m") }},
		{"GT", "Troupe, defaults", troupeWith()},
		{"GD", "Troupe, ProofOfDeath", troupeWith("TROUPE_CLUSTER_PROOF_OF_DEATH=true")},
	}
}

// compareGaps prints how long the entities of a killed host are away.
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
		slices.Sort(gaps)
		n := len(gaps)
		median := (gaps[(n-1)/2] + gaps[n/2]) / 2
		fmt.Printf("%s  %s: median %.2f s, %.2f to %.2f s in %d kills\n", c.id, c.what, median, gaps[0], gaps[n-1], n)
	}
	return nil
}

// gaps returns the seconds for each kill. The victims are the youngest and the oldest host in turn.
func (o *options) gaps(c gapCase) (gaps []float64, err error) {
	dir, err := os.MkdirTemp("", "pekko")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program, err := c.prepare(dir)
	if err != nil {
		return nil, err
	}
	for i := range o.kills {
		victim := []int{gapHosts - 1, 0}[i%2]
		gap, err := gapAfterKill(program, victim)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "%s: host %d of %d was replaced after %.2f s\n", c.id, victim+1, gapHosts, gap.Seconds())
		gaps = append(gaps, gap.Seconds())
	}
	return gaps, nil
}

// gapAfterKill kills a host of a new cluster, and returns the time until all entities have answered.
func gapAfterKill(c contender, victim int) (gap time.Duration, err error) {
	d := &deployment{contender: c}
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
	for range 2 { // the first roll call starts the entities
		time.Sleep(settleFor)
		if _, err := d.order(rollCall); err != nil {
			return 0, err
		}
	}
	killed := time.Now()
	if err := d.processes[victim].cmd.Process.Kill(); err != nil {
		return 0, err
	}
	_ = d.processes[victim].cmd.Wait() // it reports the signal
	figures, err := d.order(rollCall)
	if err == nil && figures[startedFigure] == 0 {
		err = errors.New("the killed host had no entity; use an idle machine")
	}
	return time.Since(killed), err
}
