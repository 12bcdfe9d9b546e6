package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// underEachStrategy runs script for each downing strategy. In half of the worlds, joining nodes
// never become WeaklyUp. The nodes a, b and c are Up when script begins, and d and e don't run yet.
func underEachStrategy(t *testing.T, seeds int, script func(w *simtest.World, s downing.Strategy, nodes []*simtest.Node)) {
	for name, strategy := range map[string]downing.Strategy{
		"KeepMajority": downing.KeepMajority{}, "LeaseMajority": downing.LeaseMajority{}, "KeepOldest": downing.KeepOldest{},
		"StaticQuorum": downing.StaticQuorum{Size: 2}, "All": downing.All{}, "Off": downing.Off{},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, seeds, func(w *simtest.World) {
				weaklyUp := w.Rand("weakly up").IntN(2) == 0
				program := simtest.Clustered{Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
					cfg.Downing = strategy
					if !weaklyUp {
						cfg.Membership.WeaklyUpAfter = -1
					}
				}}
				nodes := fleet(w, 5, program)
				w.Crash(nodes[3])
				w.Crash(nodes[4])
				w.Until("the cluster has formed", time.Minute, w.AllUp(nodes[:3]...))
				w.Run(3 * time.Second)
				script(w, strategy, nodes)
			})
		})
	}
}

// MB-3: the node d joins the losing side of a partition shortly before that side stops, and is left
// over with an outdated view. The winning side never hears of it, and assigns further up-numbers.
// When all nodes restart, they must not continue the cluster that d remembers. The world's checker
// notices if they assign an up-number again.
func TestANodeLeftOverFromAPartitionDoesNotContinueItsCluster(t *testing.T) {
	underEachStrategy(t, 2, func(w *simtest.World, strategy downing.Strategy, nodes []*simtest.Node) {
		r := w.Rand("schedule")
		between := func(from, to time.Duration) time.Duration { return from + time.Duration(r.Int64N(int64(to-from))) }
		a, b, c, d, e := nodes[0], nodes[1], nodes[2], nodes[3], nodes[4]
		winners := w.Side(a, b, e)
		w.Partition(winners, w.Side(c, d))
		w.Run(between(5*time.Second, 9*time.Second))
		w.Restart(d)
		w.Restart(e)
		w.Run(between(500*time.Millisecond, 2*time.Second))
		_, byOperator := strategy.(downing.Off)
		if byOperator {
			w.Crash(c)
			a.Go(func() { _ = a.Cluster().Down(c.Addr()) })
		}
		var dStopped simtest.Cond
		if r.IntN(2) == 0 { // a Leaving node counts as active, even if it has never been Up
			dStopped = w.Stop(d)
		}
		if _, nobodyWins := strategy.(downing.All); !nobodyWins {
			w.Until("the winning side is up", 2*time.Minute, w.AllUp(winners...))
			for _, n := range winners[:r.IntN(4)] {
				w.Until("a node has stopped for its update", time.Minute, w.Stop(n))
				w.Restart(n)
				w.Until("it is back", time.Minute, w.AllUp(winners...))
			}
		}
		w.Run(time.Duration(r.IntN(2)) * 30 * time.Second)
		if dStopped == nil && (byOperator || r.IntN(2) == 0) {
			dStopped = w.Stop(d)
		}

		others := w.Side(a, b, c, e)
		for _, n := range others {
			w.Crash(n)
		}
		w.Heal()
		for _, n := range others {
			w.Restart(n)
		}
		if dStopped != nil {
			w.Until("d has stopped", time.Minute, dStopped)
			w.Restart(d)
		}
		if byOperator { // d may have admitted e, and nothing downs e then
			w.Crash(e)
			w.Restart(e)
		}
		w.Until("all nodes are in one cluster", 3*time.Minute, w.AllUp(nodes...))
	})
}

// A joining node that has lost all active members downs itself, but not before StableAfter.
func TestAJoiningNodeSurvivesAShortFault(t *testing.T) {
	underEachStrategy(t, 1, func(w *simtest.World, _ downing.Strategy, nodes []*simtest.Node) {
		r, d := w.Rand("schedule"), nodes[3]
		w.Restart(d)
		w.Until("d is joining", time.Minute, simtest.That(func() bool {
			v, ok := w.Members().View(d)
			return ok && v.SelfMember().Status == membership.Joining
		}))
		self, length := d.Cluster().Self(), 3*time.Second+time.Duration(r.IntN(1500))*time.Millisecond
		switch r.IntN(3) {
		case 0:
			w.Partition(nodes[:3], w.Side(d))
		case 1:
			w.Pause(d, length)
		default:
			for _, n := range nodes[:3] {
				w.Pause(n, length)
			}
		}
		w.Run(length)
		w.Heal()
		w.Until("d is up", time.Minute, w.AllUp(nodes[:4]...))
		require.Equal(w.T(), self, d.Cluster().Self(), "d has restarted")
	})
}
