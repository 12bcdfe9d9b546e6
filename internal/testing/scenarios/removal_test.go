package scenarios_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// These scenarios rely on invariant SB-5: a downed process has stopped before its work starts elsewhere.

// statusAt returns the status of a node's current process in the view of another node.
func statusAt(observer *simtest.Node, n membership.Node) membership.Status {
	m, _ := observer.Cluster().State().Member(n)
	return m.Status
}

func TestTheLastLinksBreakJustBeforeTheDecision(t *testing.T) {
	simtest.Run(t, short.Count(4), func(w *simtest.World) {
		all := formed(w, 5)
		rest, victim := all[:4], all[4]
		self := victim.Cluster().Self()
		w.Partition(w.Side(rest[w.Rand("peer").IntN(4)]), w.Side(victim))
		w.Run(6*time.Second + time.Duration(w.Rand("last").IntN(2000))*time.Millisecond)
		w.Partition(rest, w.Side(victim))
		w.Until("the victim is removed", 30*time.Second, simtest.That(func() bool { return statusAt(rest[0], self) == membership.Removed }))
		w.Run(3 * time.Second)
		require.True(w.T(), same(rest))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(all...))
	})
}

// The leader is cut off just when it asks the others about the victim, which only they have heard recently.
func TestTheLeaderIsCutOffWhileItAsksForTheLastContact(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		all := formed(w, 5)
		leader, witnesses, victim := all[0], all[1:4], all[4]
		self := victim.Cluster().Self()
		w.Partition(w.Side(leader), w.Side(victim))
		w.Run(5 * time.Second)
		w.Partition(witnesses, w.Side(leader, victim))
		leader.Go(func() { require.NoError(w.T(), leader.Cluster().Down(victim.Addr())) })
		w.Run(1200 * time.Millisecond)
		w.Heal()
		w.Partition(all[:4], w.Side(victim))
		w.Until("the victim is removed", 30*time.Second, simtest.That(func() bool { return statusAt(leader, self) == membership.Removed }))
		w.Run(3 * time.Second)
		require.True(w.T(), same(all[:4]))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(all...))
	})
}

// The victim has one broken link, which the strategy would settle in its favor. The victim loses its other links at the
// moment when an operator downs it, so its own wait only begins after the removal margin.
func TestADownedNodeThatExpectsToWinIsNotReplacedWhileItRuns(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for _, c := range []struct {
		title    string
		with     []int // the members that are downed just before the victim
		newcomer bool  // the node with the lowest address joins after the decision
	}{
		{title: "the leader asks the other members"},
		{title: "its last contacts are downed too", with: []int{2, 3}},
		{title: "a new member becomes the leader", newcomer: true},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 2, func(w *simtest.World) {
				all := formed(w, 5)
				first, victim, judge := all[0], all[1], all[4]
				self := victim.Cluster().Self()
				w.Until("the first node has left", time.Minute, w.Stop(first))
				w.Until("the others go on", time.Minute, w.AllUp(all[1:]...))
				w.Partition(w.Side(victim), w.Side(judge))
				w.Run(6 * time.Second)
				w.Partition(w.Side(victim), w.Side(first, all[2], all[3]))
				judge.Go(func() {
					for _, i := range append(c.with, 1) {
						require.NoError(w.T(), judge.Cluster().Down(all[i].Addr()))
					}
				})
				w.Run(4 * time.Second)
				require.False(w.T(), victim.Cluster().Ended().IsOpen(), "the victim outlives the margin")
				if c.newcomer {
					w.Restart(first)
					w.Until("the first node is back", 3*time.Second, simtest.That(func() bool {
						leader, _ := judge.Cluster().State().Leader()
						return leader.Addr == first.Addr()
					}))
				}
				w.Until("the victim is removed", 8*time.Second, simtest.That(func() bool { return statusAt(judge, self) == membership.Removed }))
				w.Heal()
				if !c.newcomer {
					w.Restart(first)
				}
				w.Until("all up again", time.Minute, w.AllUp(all...))
			})
		})
	}
}

func TestAnEarlierFailureDoesNotDelayAnOperatorsDown(t *testing.T) {
	simtest.Run(t, short.Count(12), func(w *simtest.World) {
		r := w.Rand("schedule")
		all := fleet(w, 5, withStrategy([]downing.Strategy{downing.KeepMajority{}, downing.LeaseMajority{}}[r.IntN(2)]))
		w.Until("all up", time.Minute, w.AllUp(all...))
		w.Run(5 * time.Second)
		nodes := shuffled(w, all)
		w.PowerOff(nodes[0])
		w.Run(time.Duration(r.IntN(8000)) * time.Millisecond)
		w.PowerOff(nodes[1])
		// A downed member is removed once it is unreachable, which takes about four seconds.
		w.Run(time.Duration(2000+r.IntN(4000)) * time.Millisecond)
		for _, i := range r.Perm(2) {
			if _, member := nodes[2].Cluster().State().At(nodes[i].Addr()); member { // the strategy may have been faster
				nodes[2].Do(func() { require.NoError(w.T(), nodes[2].Cluster().Down(nodes[i].Addr())) })
			}
			w.Run(time.Duration(r.IntN(100)) * time.Millisecond)
		}
		w.Until("both are removed", 2750*time.Millisecond, simtest.That(func() bool { return len(nodes[2].Cluster().State().Members()) == 3 }))
	})
}

func TestOneBrokenLinkDoesNotDelayTheRemoval(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		all := formed(w, 5)
		self := all[4].Cluster().Self()
		w.Partition(all[1:2], all[4:])
		w.Until("the victim is removed", 9500*time.Millisecond, simtest.That(func() bool { return statusAt(all[0], self) == membership.Removed }))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(all...))
	})
}

func TestADownedNodeWaitsForTheReceiptOfItsLastMessages(t *testing.T) {
	const distance = 50 * time.Millisecond
	for _, c := range []struct {
		title       string
		fault       func(w *simtest.World, victim *simtest.Node, rest []*simtest.Node)
		least, most time.Duration
	}{
		{"a round trip if the members answer", func(w *simtest.World, victim *simtest.Node, rest []*simtest.Node) {
			w.Distance(w.Side(victim), rest, distance)
			victim.Go(func() { require.NoError(w.T(), victim.Cluster().Down(victim.Addr())) })
		}, distance, 400 * time.Millisecond},
		{"half a second if a link has just broken", func(w *simtest.World, victim *simtest.Node, rest []*simtest.Node) {
			w.Partition(w.Side(victim), rest[:1])
			victim.Go(func() { require.NoError(w.T(), victim.Cluster().Down(victim.Addr())) })
		}, 500 * time.Millisecond, 600 * time.Millisecond},
		{"not at all after a partition", func(w *simtest.World, victim *simtest.Node, rest []*simtest.Node) {
			w.Partition(w.Side(victim), rest)
		}, 0, distance},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 2, func(w *simtest.World) {
				all := formed(w, 3)
				victim := all[2]
				var endedAt, stoppedAt time.Duration
				victim.Cluster().Ended().Notify(func() { endedAt = w.Elapsed() })
				victim.System().Stopped().Notify(func() { stoppedAt = w.Elapsed() })
				c.fault(w, victim, all[:2])
				w.Until("the victim has stopped", 15*time.Second, simtest.That(func() bool { return stoppedAt > 0 }))
				require.GreaterOrEqual(w.T(), stoppedAt-endedAt, c.least)
				require.Less(w.T(), stoppedAt-endedAt, c.most)
				w.Heal()
				w.Until("all up again", time.Minute, w.AllUp(all...))
			})
		})
	}
}

// A node monitors only some members, so it discovers a partition of a large cluster in several rounds.
func TestAnIsolatedNodeOfALargeClusterStopsInTime(t *testing.T) {
	short.Skip(t, "it simulates a large cluster")
	simtest.Run(t, 1, func(w *simtest.World) {
		all := formed(w, 21)
		nodes := shuffled(w, all)
		w.Partition(nodes[:1], nodes[1:])
		w.Until("the isolated node has ended", 13*time.Second, simtest.That(nodes[0].Cluster().Ended().IsOpen))
		w.Until("the others go on", 2*time.Second, w.AllUp(nodes[1:]...))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(all...))
	})
}

// provingFleet returns a cluster in which all nodes but those named have proof of death.
func provingFleet(w *simtest.World, size int, without ...string) []*simtest.Node {
	nodes := fleet(w, size, simtest.Clustered{Adjust: func(n *simtest.Node, c *cluster.Config) {
		c.ProofOfDeath = !slices.Contains(without, n.Name())
	}})
	w.Until("all up", time.Minute, w.AllUp(nodes...))
	w.Run(5 * time.Second)
	return nodes
}

func TestProcessesThatEndTogetherAreRemovedAtOnce(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		all := provingFleet(w, 5)
		nodes := shuffled(w, all)
		w.Crash(nodes[0])
		w.Crash(nodes[1])
		w.Until("the others go on", time.Second, w.AllUp(nodes[2:]...))
		w.Restart(nodes[0])
		w.Restart(nodes[1])
		w.Until("all up again", time.Minute, w.AllUp(all...))
	})
}

func TestWithoutFullProofTheUsualTimingHolds(t *testing.T) {
	for _, c := range []struct {
		title   string
		size    int
		without []string
	}{
		{"a monitor lacks the setting", 3, []string{"c"}},
		{"the killed node lacks the setting", 3, []string{"a"}},
		{"the survivor of two would lose", 2, nil},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				all := provingFleet(w, c.size, c.without...)
				killed := all[0].Cluster().Self()
				w.Crash(all[0])
				w.Run(8 * time.Second)
				require.Equal(w.T(), membership.Up, statusAt(all[1], killed))
				w.Restart(all[0])
				w.Until("all up again", time.Minute, w.AllUp(all...))
			})
		})
	}
}
