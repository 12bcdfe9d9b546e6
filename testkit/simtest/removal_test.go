package simtest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// These scenarios rely on invariant SB-5: a downed process has stopped before its work starts elsewhere.

// statusAt returns the status of a node's current process in the view of another node.
func statusAt(observer *simtest.Node, n membership.Node) membership.Status {
	m, _ := observer.Cluster().State().Member(n)
	return m.Status
}

func TestTheLastLinksBreakJustBeforeTheDecision(t *testing.T) {
	simtest.Run(t, 4, func(w *simtest.World) {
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

// A node monitors only some members, so it discovers a partition of a large cluster in several rounds.
func TestAnIsolatedNodeOfALargeClusterStopsInTime(t *testing.T) {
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
