package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/e2e/internal/load"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var (
	fromBaseline = flag.Bool("baseline", false, "run the drills, which begin with the newest release; needs the git history")
	kills        = flag.Int("drill.kills", 30, "how many hosts to kill")
	backups      = flag.Int("drill.backups", 1, "the setting Backups of the hosts; with 0, the drill must fail")
)

const (
	// patience limits each wait.
	patience = 2 * time.Minute
	// shortFreeze is long enough for owners to replace a silent holder, and far shorter than downing takes.
	shortFreeze = 3 * time.Second
)

var hosts = []string{"a", "b", "c"}

// deployment is a cluster of three host processes and of the test's own member, which sends all messages.
type deployment struct {
	*drill.Supervisor
	service
	edition  edition       // what hosts are started with
	data     string        // the hosts' flag -data
	askEvery time.Duration // the interval between the increments of a counter under load

	own     *troupe.Node
	seed    string            // the address of own
	loaded  []*client         // the counters that are under load
	addrs   map[string]string // the address of each host
	updated []string          // the addresses of the hosts that run the working tree
}

// edition is a build of the program, and its settings.
type edition struct {
	path string
	settings
}

// build returns the paths of the program's executables.
func build(t *testing.T) (released, working string) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	return baseline.Released(t).BuildCopy(t, "", "testdata/save.go"), baseline.Working(t).Build(t, "e2e/upgrade/backups", "")
}

func TestNoAnsweredIncrementIsLostInAnUpdateFaultsAndARollback(t *testing.T) {
	released, working := build(t)
	d := deploy(t, edition{released, settings{backups: *backups}}, troupe.None, 50*time.Millisecond)

	// The quiet counters receive no message from the first fault until the rollback has ended, so their
	// states must be restored and passed on without one. Half of them share their shards with counters
	// under load. The untouched ones don't even receive a message from the update on.
	quiet := slices.Concat(clientForEachShard(&d.busy, "quiet"), clientForEachShard(&d.idle, "quiet"))
	untouched := slices.Concat(clientForEachShard(&d.busy, "untouched"), clientForEachShard(&d.idle, "untouched"))
	d.incrementOnce(slices.Concat(quiet, untouched))
	d.underLoad(func() {
		d.settle()
		t.Logf("measured: the release sends %d bytes between hosts for each edit of a large counter", d.bytesPerEdit(slices.Collect(maps.Values(d.addrs))))
		d.roll("update", edition{working, d.edition.settings}, func(addr string) {
			d.updated = append(d.updated, addr)
			d.requirePatches()
		})
		d.incrementOnce(quiet)
		d.injectFaults()
		d.requirePatches()
		d.roll("rollback", edition{released, d.edition.settings}, func(addr string) {
			d.updated = slices.DeleteFunc(d.updated, func(a string) bool { return a == addr })
			d.requirePatches()
		})
	})
	d.audit("under load", d.loaded)
	d.audit("quiet", slices.Concat(quiet, untouched))
}

func deploy(t *testing.T, first edition, data string, askEvery time.Duration) *deployment {
	kit := multinode.New(t, multinode.Config{Timeout: patience})
	d := &deployment{edition: first, data: data, askEvery: askEvery, seed: kit.FreeAddr(), addrs: map[string]string{}}
	d.Supervisor = &drill.Supervisor{T: t, Kit: kit, Patience: patience, Program: func(host string) multinode.Program {
		e := d.edition
		return multinode.Program{Path: e.path, Args: []string{
			"-listen", d.addrs[host], "-seeds", d.seed, "-roles", hostRole, "-management", "none", "-data", d.data,
			"-backups", fmt.Sprint(e.backups), fmt.Sprint("-save=", e.save), "-passivate-after", e.passivateAfter.String(),
		}}
	}}
	d.startOwn()
	t.Cleanup(d.stopOwn)
	// The hosts join one by one, so that the order of their starts is also that of their ages in the cluster.
	for _, host := range hosts {
		d.addrs[host] = kit.FreeAddr()
		d.Start(host)
		d.CompleteCluster(d.own.Cluster())
	}
	d.loaded = clientForEachShard(&d.busy, "loaded")
	return d
}

// startOwn starts the test's own member, which forms a new cluster.
func (d *deployment) startOwn() {
	options := troupe.Options{Args: []string{"-listen", d.seed, "-management", "none", "-log", "error"}}
	own, err := troupe.Start(d.T.Context(), serviceName, options, d.setup)
	require.NoError(d.T, err)
	d.own = own
}

// stopOwn stops the test's own member. If the hosts have been killed, it can't leave, so an error is expected.
func (d *deployment) stopOwn() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = d.own.Stop(ctx)
}

func (d *deployment) incrementOnce(counters []*client) {
	ctx, cancel := context.WithTimeout(d.T.Context(), patience)
	defer cancel()
	for _, c := range counters {
		require.NoError(d.T, c.increment(ctx), c.name)
	}
}

// underLoad increments the counters d.loaded while it calls do. An increment doesn't wait for the previous
// one, because an ask that was on its way to a killed host takes its whole timeout to fail.
func (d *deployment) underLoad(do func()) {
	var asks sync.WaitGroup
	defer asks.Wait()
	load.Clients{Count: len(d.loaded), Interval: d.askEvery, Staggered: true, Request: func(i, _ int) error {
		asks.Go(func() { _ = d.loaded[i].increment(context.Background()) }) // the audit counts the failures
		return nil
	}}.During(d.T, do)
}

// roll replaces one host after the other with the given edition, and calls replaced with its address.
func (d *deployment) roll(what string, to edition, replaced func(addr string)) {
	for _, host := range d.ByAge() {
		d.replace(what, host, to)
		replaced(d.addrs[host])
	}
}

// replace stops a host gracefully, and starts it with the given edition.
func (d *deployment) replace(what, host string, to edition) {
	d.T.Logf("%s %s %s", time.Now().Format(time.TimeOnly), what, host)
	d.edition = to
	require.Zero(d.T, d.Kit.Terminate(host), "the exit code of %s", host)
	d.settle()
}

// requirePatches checks that the updated hosts send each other far less than a large counter's state for each
// of its edits. It measures again if they don't, because whole states still travel for a while after a move.
func (d *deployment) requirePatches() {
	if len(d.updated) < 2 {
		return
	}
	var each uint64
	drill.Until(d.T, patience, "the updated hosts send patches", func() error {
		each = d.bytesPerEdit(d.updated)
		return drill.Unless(each < textBytes/20, fmt.Sprint("they send ", each, " bytes for each edit"))
	})
	d.T.Logf("measured: %d updated hosts send each other %d bytes for each edit of a large counter", len(d.updated), each)
}

// bytesPerEdit waits for 200 answers of the large counters under load. It returns all that the given hosts have
// sent each other meanwhile, including the copies of small counters, divided by the number of those answers.
func (d *deployment) bytesPerEdit(addrs []string) uint64 {
	read := func() (sent, edits uint64) {
		for _, addr := range addrs {
			meter := actor.Narrow[Traffic](d.own.System().RefAt(addr, "/user/"+meterName))
			bytes, err := actor.Ask(actor.WithAskTimeout(d.T.Context(), patience), meter, Traffic{To: addrs})
			require.NoError(d.T, err)
			sent += bytes
		}
		return sent, d.largeAnswers()
	}
	sentBefore, editsBefore := read()
	drill.Until(d.T, patience, "the large counters answer", func() error {
		return drill.Unless(d.largeAnswers() >= editsBefore+200, "too few increments have been answered")
	})
	sent, edits := read()
	return (sent - sentBefore) / (edits - editsBefore)
}

func (d *deployment) largeAnswers() (count uint64) {
	for _, c := range d.loaded {
		if c.large {
			count += uint64(c.answers())
		}
	}
	return count
}

// injectFaults kills and freezes one host at a time, and logs the pauses after the kills.
func (d *deployment) injectFaults() {
	var pauses []time.Duration
	kill := drill.Fault{Name: "kill", Times: *kills, Inject: func(e *drill.Episode) func() {
		host, killed := d.victim(e), time.Now()
		d.Kit.Kill(host)
		pause := d.awaitAnswers(time.Now()).Sub(killed)
		d.T.Logf("    all counters have answered after %.2f s", pause.Seconds())
		pauses = append(pauses, pause)
		return nil
	}}
	freeze := drill.Fault{Name: "freeze", Times: 6, Inject: func(e *drill.Episode) func() {
		host, before := d.victim(e), d.memberNodes()
		d.Kit.Freeze(host)
		time.Sleep(shortFreeze) // the duration of the fault
		return func() {
			d.Kit.Resume(host)
			d.awaitAnswers(time.Now())
			require.Equal(d.T, before, d.memberNodes(), "the freeze must be too short to down a member")
		}
	}}
	down := drill.Fault{Name: "freeze-until-downed", Times: 4, Inject: d.freezeUntilDowned}
	drill.Schedule{Nodes: hosts, Faults: []drill.Fault{kill, freeze, down}, Recover: func(*drill.Episode) { d.settle() }}.Run(d.T)
	if len(pauses) > 0 {
		slices.Sort(pauses)
		d.T.Logf("measured: the gap after %d kills: median %.2f s, longest %.2f s", len(pauses), pauses[len(pauses)/2].Seconds(), slices.Max(pauses).Seconds())
	}
}

// victim returns the oldest host in every second episode, because that host also runs the shard coordinators.
func (d *deployment) victim(e *drill.Episode) string {
	if e.N%2 == 1 {
		return e.Victim
	}
	d.T.Logf("    the oldest host, %s, takes the victim's place", d.ByAge()[0])
	return d.ByAge()[0]
}

// freezeUntilDowned freezes a host until the others have taken over its counters.
func (d *deployment) freezeUntilDowned(e *drill.Episode) (repair func()) {
	host := d.victim(e)
	d.Kit.Freeze(host)
	drill.Until(d.T, patience, "the frozen host is removed", func() error {
		return drill.Unless(len(d.memberNodes()) == len(hosts), fmt.Sprint(d.own.Cluster().Members()))
	})
	d.awaitAnswers(time.Now())
	return func() {
		// The host finds increments in its sockets, and has outdated states for them.
		d.Kit.Resume(host)
		require.Equal(d.T, cluster.ExitDowned, d.Kit.Process(host).Wait(), "the exit code of %s", host)
	}
}

func (d *deployment) memberNodes() (nodes []membership.Node) {
	for _, m := range d.own.Cluster().Members() {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// awaitAnswers waits until each counter under load has answered an increment that was sent after since, and
// returns the time at which the last of them did. It fails the test if a value has gone back.
func (d *deployment) awaitAnswers(since time.Time) (last time.Time) {
	for _, c := range d.loaded {
		drill.Until(d.T, patience, c.name+" answers", func() error {
			first, err := c.firstAnswer(since)
			require.NoError(d.T, err)
			if first.After(last) {
				last = first
			}
			return drill.Unless(!first.IsZero(), "no increment has been answered")
		})
	}
	return last
}

// settle restarts the host that has exited, if any, and waits until all hosts have equal shares of all
// shards. Backups survive the next loss only once a failover has finished, and each fault should hit
// counters of every kind.
func (d *deployment) settle() {
	d.CompleteCluster(d.own.Cluster())
	types := []*troupe.Entities[any]{d.busy}
	if d.edition.backups > 0 { // otherwise a shard gets a new host only when a message needs one
		types = append(types, d.idle)
	}
	for _, counters := range types {
		drill.Until(d.T, patience, "the shards of "+counters.Name()+" are balanced", func() error {
			state, err := counters.State(d.T.Context())
			var shares []int
			for _, region := range state.Regions {
				if len(region.Shards) > 0 && region.Entities >= 0 {
					shares = append(shares, len(region.Shards))
				}
			}
			equal := slices.Repeat([]int{shards / len(hosts)}, len(hosts))
			return drill.Unless(slices.Equal(shares, equal), fmt.Sprint("the hosts have ", shares, "; error: ", err))
		})
	}
	d.awaitAnswers(time.Now())
}

// audit reads the counters, and checks that they have all answered increments.
func (d *deployment) audit(kind string, counters []*client) {
	ctx, cancel := context.WithTimeout(d.T.Context(), patience)
	defer cancel()
	var sentTotal, answeredTotal int
	for _, c := range counters {
		state, err := actor.AskAs[State](ctx, c.ref(), any(Read{}))
		require.NoError(d.T, err, c.name)
		sent, answered, err := c.audit(state)
		require.NoError(d.T, err)
		sentTotal, answeredTotal = sentTotal+sent, answeredTotal+answered
	}
	d.T.Logf("measured: %d counters (%s) have answered %d of %d increments, and lost none of those", len(counters), kind, answeredTotal, sentTotal)
}
