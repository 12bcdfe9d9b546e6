package shop_test

// The drill runs examples/shop on real processes under faults; README.md has the method.
// Read this file, then faults, servers, testdata/main.go, clients, checks and flaws.

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
)

var (
	drillFor  = flag.Duration("drill", 0, "run the drill on real processes for this time, and at least until each kind of fault has occurred")
	drillFlaw = flag.String("drill.flaw", "", "plant this flaw in the shop of the drill: "+flawNames())
)

const (
	// drillPatience bounds every wait. It is generous, because the machine may be busy.
	drillPatience = 3 * time.Minute
	// maxTakeOver is how long a fault lasts if the other nodes don't take over.
	maxTakeOver = time.Minute
	// After slowRecovery, clients back off and the load pauses. Otherwise a machine without processor time
	// to spare never works off the backlog of a fault.
	slowRecovery = 15 * time.Second
)

// shopDrill is one run. Only the test's goroutine calls its methods.
type shopDrill struct {
	*drillServers
	random   *rand.Rand
	clients  *drillClients
	probe    *drillTask // set during a fault that lasts until the other nodes have taken over
	episodes []episode
}

// episode is one fault, and how long the recovery took.
type episode struct {
	fault string
	began time.Time
	// served is the time until requests were served again. It counts from the repair, or from the start
	// of a fault that lasts until the other nodes have taken over.
	served time.Duration
	whole  time.Duration // time from the repair until all nodes were back
}

func TestDrill(t *testing.T) {
	if *drillFor <= 0 {
		t.Skip("it takes minutes; run it with -drill 3m, or with make drill")
	}
	if *drillFlaw != "" {
		require.Contains(t, flaws, *drillFlaw, "-drill.flaw")
	}
	violations := runDrill(t, buildShop(t), *drillFlaw, drill.Schedule{For: *drillFor})
	for _, check := range slices.Sorted(maps.Keys(violations)) {
		found := violations[check]
		t.Errorf("%s: %d violations:\n%s", check, len(found), strings.Join(found[:min(len(found), 10)], "\n"))
	}
}

func buildShop(t *testing.T) string {
	return drill.Variant{Example: "shop", Main: "testdata/main.go"}.Build(t)
}

// runDrill completes a schedule with the shop's faults, runs it under load, and returns the violations by check.
func runDrill(t *testing.T, binary, flaw string, schedule drill.Schedule) map[string][]string {
	seed := drill.Seed(t)
	t.Logf("-drill %v, with %s on %d processors", schedule.For, runtime.Version(), runtime.NumCPU())
	d := &shopDrill{drillServers: startDrillServers(t, binary, flaw), random: rand.New(rand.NewPCG(seed, 1))}
	d.clients = newDrillClients(t, d.urls)
	d.Await("the cluster has formed", d.isWhole)
	d.Await("the shop serves", d.clients.probe(drillNodes).ended)
	stopLoad := d.clients.load(rand.New(rand.NewPCG(seed, 2)))

	schedule.Nodes, schedule.Rand, schedule.Recover = drillNodes, d.random, d.recover
	schedule.Faults = slices.Concat(d.scheduled(drillFaults, 1), d.scheduled(extraFaults, 0))
	schedule.Before = func() { time.Sleep(d.between(time.Second, 3*time.Second)) }
	schedule.Run(t)
	d.Await("all requests are answered", stopLoad().ended)

	var found evidence
	collecting := d.clients.start(func(ctx context.Context) { found = d.clients.collect(ctx) })
	d.AwaitFor(2*drillPatience, "the results are read", collecting.ended)
	found.ledger = d.mock.Ledger()
	t.Logf("%s\n%s\n%s", found.summary(), d.clients.summary(), recoveryTable(d.episodes, found.history))
	violations := map[string][]string{}
	for _, check := range drillChecks {
		if list := check.run(found); len(list) > 0 {
			violations[check.name] = list
		}
	}
	return violations
}

func (d *shopDrill) scheduled(faults []drillFault, times int) (all []drill.Fault) {
	for _, f := range faults {
		hold := func(*drill.Episode) { time.Sleep(f.lasts) }
		if f.lasts == untilTakenOver {
			hold = d.awaitTakeOver
		}
		inject := func(e *drill.Episode) func() { return f.inject(d, e.Victim, e.Others) }
		all = append(all, drill.Fault{Name: f.name, Times: times, Inject: inject, Hold: hold})
	}
	return all
}

func (d *shopDrill) awaitTakeOver(e *drill.Episode) {
	d.probe = d.clients.probe(e.Others)
	for time.Since(e.Began) < maxTakeOver && !slices.ContainsFunc(e.Others, d.HasEnded) && !(d.probe.ended() && d.areMembers(e.Others)) {
		time.Sleep(drillPoll)
	}
}

// recover waits until the cluster has recovered from a fault, and records how long that took.
func (d *shopDrill) recover(e *drill.Episode) {
	probe, since := d.probe, e.Began
	d.probe = nil
	if probe == nil {
		probe, since = d.clients.probe(drillNodes), e.Repaired
	}
	recovered := func(holds func() bool) func() bool {
		return func() bool {
			d.clients.paused.Store(time.Since(e.Repaired) > slowRecovery)
			return holds()
		}
	}
	d.Await("all nodes are back after "+e.Fault, recovered(d.isWhole))
	whole := time.Since(e.Repaired)
	d.Await("the shop serves after "+e.Fault, recovered(probe.ended))
	served := probe.end.Sub(since)
	d.episodes = append(d.episodes, episode{fault: e.Fault, began: e.Began, served: served, whole: whole})
	d.replaceStandby()
	d.clients.paused.Store(false)
	d.t.Logf("    served after %.1f s, all nodes back after %.1f s", served.Seconds(), whole.Seconds())
}

func (d *shopDrill) between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.random.Int64N(int64(high-low)))
}

// recoveryTable returns the median and the maximum of each time, by kind of fault, in Markdown. A request counts for
// the last fault that began before the request did.
func recoveryTable(episodes []episode, requests []stockCall) string {
	table := "| Fault | Count | Served again | All nodes back | Slowest read or delivery |\n|---|---|---|---|---|\n"
	for _, f := range slices.Concat(drillFaults, extraFaults) {
		var served, whole, slowest []time.Duration
		for i, e := range episodes {
			if e.fault != f.name {
				continue
			}
			var longest time.Duration
			for _, r := range requests {
				if !r.call.Before(e.began) && (i == len(episodes)-1 || r.call.Before(episodes[i+1].began)) {
					longest = max(longest, r.back.Sub(r.call))
				}
			}
			served, whole, slowest = append(served, e.served), append(whole, e.whole), append(slowest, longest)
		}
		if len(served) > 0 {
			table += fmt.Sprintf("| `%s` | %d | %s | %s | %s |\n", f.name, len(served), medianAndMax(served), medianAndMax(whole), medianAndMax(slowest))
		}
	}
	return table + "Times are in seconds: the median, and the maximum in parentheses."
}

func medianAndMax(times []time.Duration) string {
	slices.Sort(times)
	n := len(times)
	return fmt.Sprintf("%.1f (%.1f)", (times[(n-1)/2]+times[n/2]).Seconds()/2, times[n-1].Seconds())
}
