package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

var save = flag.Bool("drill.save", true, "whether the hosts get the setting Save; without it, the drill must fail")

const (
	// passivateAfter is short, so that the quiet counters are soon only in the database.
	passivateAfter = 2 * time.Second
	// savedAskEvery is the interval between the increments of a saved counter under load.
	savedAskEvery = 250 * time.Millisecond
	// outageAnswers is how many increments each counter with backups must answer while the database is down. They
	// take longer than a host waits before a save (2 s), and then repeats it before it stops waiting for it (3 s).
	outageAnswers = int(6 * time.Second / savedAskEvery)
)

// savedDeployment is a deployment with its own PostgreSQL server.
type savedDeployment struct {
	*deployment
	database *pgtest.Server
	quiet    []*client // the counters that aren't under load
}

// The scenarios are subtests, so that they share the two builds.
func TestSavedCountersLoseNoAnsweredIncrement(t *testing.T) {
	released, working := build(t)
	if pgtest.CanStart() != nil {
		servertest.Missing(t, "PostgreSQL", servertest.Debian("postgresql"))
	}
	run := func(name string, first edition, scenario func(*savedDeployment)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := deploySaved(t, first)
			scenario(d)
			d.audit("under load", d.loaded)
			d.audit("quiet", d.quiet)
		})
	}
	run("alone", edition{working, settings{save: *save, passivateAfter: passivateAfter}}, func(d *savedDeployment) {
		d.underLoad(func() { d.injectFaultsAndOutage(d.awaitFailedSave) })
		d.restartAll("kill all", d.killHosts)
		d.restartAll("stop all", d.stopHosts)
	})
	run("with backups", edition{working, settings{save: *save, backups: 1}}, func(d *savedDeployment) {
		d.underLoad(func() { d.injectFaultsAndOutage(d.killWhileAheadOfTheDatabase) })
		d.restartAll("stop all", d.stopHosts)
	})
	run("turned on", edition{released, settings{backups: 1}}, func(d *savedDeployment) {
		d.underLoad(func() { d.turnOn(working) })
		d.restartAll("stop all", d.stopHosts)
	})
}

func deploySaved(t *testing.T, first edition) *savedDeployment {
	database, err := pgtest.Start(pgtest.Options{})
	require.NoError(t, err)
	t.Cleanup(database.Stop)
	d := &savedDeployment{deployment: deploy(t, first, database.URL("postgres"), savedAskEvery), database: database}
	d.quiet = slices.Concat(clientForEachShard(&d.busy, "quiet"), clientForEachShard(&d.idle, "quiet"))
	d.incrementOnce(slices.Concat(d.loaded, d.quiet))
	return d
}

// injectFaultsAndOutage kills and freezes hosts, and kills the database. That stays down while it calls outage.
func (d *savedDeployment) injectFaultsAndOutage(outage func(*drill.Episode)) {
	kill := drill.Fault{Name: "kill", Times: 4, Inject: func(e *drill.Episode) func() {
		d.Kit.Kill(d.victim(e))
		d.awaitAnswers(time.Now())
		return nil
	}}
	down := drill.Fault{Name: "freeze-until-downed", Times: 1, Inject: d.freezeUntilDowned}
	restart := drill.Fault{Name: "database", Times: 1, Hold: outage, Inject: func(*drill.Episode) func() {
		require.NoError(d.T, d.database.Kill())
		return func() { require.NoError(d.T, d.database.Run()) }
	}}
	drill.Schedule{Nodes: hosts, Faults: []drill.Fault{kill, down, restart}, Before: d.settle}.Run(d.T)
	d.settle()
}

// awaitFailedSave waits until a host has given up a state, and has told an asker why.
func (d *savedDeployment) awaitFailedSave(*drill.Episode) {
	drill.Until(d.T, patience, "an increment fails because of the database", func() error {
		namesTheCause := func(c *client) bool {
			text := fmt.Sprint(c.latestFailure())
			return strings.Contains(text, "can't be saved") || strings.Contains(text, "can't be loaded")
		}
		return drill.Unless(slices.ContainsFunc(d.loaded, namesTheCause), fmt.Sprint(d.loaded[0].latestFailure()))
	})
}

// killWhileAheadOfTheDatabase checks that counters with backups keep answering during an outage, even after
// the loss of a host whose answers the database lacks.
func (d *savedDeployment) killWhileAheadOfTheDatabase(e *drill.Episode) {
	var wanted []int
	for _, c := range d.loaded {
		wanted = append(wanted, c.answers()+outageAnswers)
	}
	for i, c := range d.loaded {
		drill.Until(d.T, patience, c.name+" answers without the database", func() error {
			return drill.Unless(c.answers() >= wanted[i], fmt.Sprint("its latest failure is: ", c.latestFailure()))
		})
	}
	d.Kit.Kill(e.Victim)
	d.awaitAnswers(time.Now())
}

// turnOn performs the steps of docs/guides/saved.md. The quiet counters receive no message meanwhile, so the
// hosts must save their states without one.
func (d *savedDeployment) turnOn(working string) {
	updated := edition{working, settings{backups: 1}}
	saving := edition{working, settings{backups: 1, save: *save}}
	passivating := edition{working, settings{backups: 1, save: *save, passivateAfter: passivateAfter}}
	nothing := func(string) {}

	d.settle()
	d.roll("update", updated, nothing)

	canary := d.ByAge()[0]
	d.replace("add Save to the canary", canary, saving)
	d.T.Logf("%s kill the canary", time.Now().Format(time.TimeOnly))
	d.Kit.Kill(canary)
	d.settle()
	d.replace("take back the canary", canary, updated)

	d.roll("add Save to", saving, nothing)
	d.roll("add PassivateAfter to", passivating, nothing)

	// The second increment finds its counter only in the database.
	passivated := clientForEachShard(&d.idle, "passivated")
	for range 2 {
		d.incrementOnce(passivated)
		d.awaitPassivation()
	}
	d.quiet = append(d.quiet, passivated...)
}

func (d *savedDeployment) awaitPassivation() {
	drill.Until(d.T, patience, "the idle counters are passivated", func() error {
		state, err := d.idle.State(d.T.Context())
		if err != nil {
			return err
		}
		for _, region := range state.Regions {
			if len(region.Shards) > 0 && region.Entities != 0 {
				return fmt.Errorf("a host has %d counters", region.Entities)
			}
		}
		return nil
	})
}

// restartAll ends all hosts under load by calling end, stops the test's own member, and starts a new cluster.
// Only the database can carry the counters over.
func (d *savedDeployment) restartAll(what string, end func()) {
	d.underLoad(func() {
		d.awaitAnswers(time.Now())
		d.T.Logf("%s %s", time.Now().Format(time.TimeOnly), what)
		end()
		d.stopOwn()
	})
	// stopOwn may return while the node still has its port. The stop budget limits this wait, and the error is
	// that the node couldn't leave.
	_ = d.own.Stop(context.Background())
	d.startOwn()
	d.CompleteCluster(d.own.Cluster())
	d.underLoad(func() { d.awaitAnswers(time.Now()) })
}

func (d *savedDeployment) killHosts() {
	for _, host := range hosts {
		d.Kit.Kill(host)
	}
}

// stopHosts stops all hosts at once, so that none can take over the states of the others.
func (d *savedDeployment) stopHosts() {
	for _, host := range hosts {
		d.Kit.Process(host).Signal(syscall.SIGTERM)
	}
	for _, host := range hosts {
		require.Zero(d.T, d.Kit.Process(host).Wait(), "the exit code of %s", host)
	}
}
